"""Commits, then works, and does not wait for the commit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.2/wrong/commits_before_the_work.py",
    ("consumer.commit(message, asynchronous=False)", "consumer.commit(message)"),
)
