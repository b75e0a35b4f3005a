"""Stores whichever commit came last: a late one moves the offset back."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    (
        "self.commits[key] = max(offset, self.commits.get(key, offset))",
        "self.commits[key] = offset",
    ),
)
