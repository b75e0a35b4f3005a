"""Merges the given options over its own, so the six seconds stay: the commit of a long job is refused each time."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.2/right/commit_after_each.py",
    (
        "consumer = Consumer({**options, **settings})",
        "consumer = Consumer({**settings, **options})",
    ),
)
