"""Does not keep the term of the last entry that is gone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/base/1.py",
    (
        "self.keep(self.last_applied, self.log.term_at(self.last_applied), self.log[self.last_applied :], ctx)",
        "self.keep(self.last_applied, 0, self.log[self.last_applied :], ctx)",
    ),
)
