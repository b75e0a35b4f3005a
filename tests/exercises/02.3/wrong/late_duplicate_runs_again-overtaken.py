"""Applies an overtaken deposit without storing its reply, so its duplicate is applied too."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/last_ten_replies.py",
    (
        "if len(replies) > 10:",
        "if request.number < max(replies):\n"
        "                return replies.pop(request.number)\n"
        "            if len(replies) > 10:",
    ),
)
