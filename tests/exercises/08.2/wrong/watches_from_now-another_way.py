"""Watches without a revision: a change between the read and the watch is missed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/always_read_again.py",
    (
        "for _, key, value in changes(url, prefix, revision + 1):",
        "for _, key, value in changes(url, prefix):",
    ),
)
