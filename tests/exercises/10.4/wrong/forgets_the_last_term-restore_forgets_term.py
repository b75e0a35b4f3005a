"""Restores the log without the snapshot's last term: the leader's next entries do not fit, old logs get votes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    (
        "self.log = Log(list(self.log), count, last_term)",
        "self.log = Log(list(self.log), count, 0)",
    ),
)
