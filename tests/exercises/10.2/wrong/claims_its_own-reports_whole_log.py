"""Reports its whole log as the leader's: a stale tail counts as copies, and a minority's entry is committed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    ("return sure", "return len(self.log)"),
)
