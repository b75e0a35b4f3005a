"""Notes the node's present term as the snapshot's last: the log lies about its last entry to leaders and voters."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    ("last_term = self.log.term_at(count)", "last_term = self.current_term"),
)
