"""Makes a snapshot, and keeps the whole log beside it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.4/1.py",
    (
        "self.keep(self.applied, self.log.term_at(self.applied), self.log[self.applied :], ctx)",
        "pass",
    ),
)
