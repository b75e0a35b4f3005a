"""Calls a snapshot late if its own log is as long: a node with a long stale log never gets the leader's store."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    ("if count <= self.last_applied:", "if count <= len(self.log):"),
)
