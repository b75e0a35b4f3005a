"""Keeps the entries behind a snapshot without comparing terms: a dead leader's entries follow the snapshot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    (
        "rest = self.log[count:] if self.log.term_at(count) == last_term else []",
        "rest = self.log[count:]",
    ),
)
