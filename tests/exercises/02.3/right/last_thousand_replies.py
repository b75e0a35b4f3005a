"""Keeps the last 1,000 replies of each client, so its table grows at first, but not without bound."""

from tests.lessons.edited_solution import edited_answer

edited_answer(globals(), "exercises/02.3/right/last_ten_replies.py", ("len(replies) > 10", "len(replies) > 1000"))
