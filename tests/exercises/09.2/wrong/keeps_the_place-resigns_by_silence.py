"""Just returns to resign, so the place stays taken until the lease runs out."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.2/right/two_loops.py",
    ("                revoke(url, lease)\n", ""),
)
