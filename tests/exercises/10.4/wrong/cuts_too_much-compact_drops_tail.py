"""Compact leaves an empty log: entries that were acknowledged but not yet carried out are lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    (
        "self.log = Log(self.log[count:], count, last_term)",
        "self.log = Log([], count, last_term)",
    ),
)
