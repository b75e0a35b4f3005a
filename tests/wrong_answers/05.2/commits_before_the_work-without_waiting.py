"""Commits, then works, and does not wait for the commit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "wrong_answers/05.2/commits_before_the_work.py",
    ("consumer.commit(message, asynchronous=False)", "consumer.commit(message)"),
)
