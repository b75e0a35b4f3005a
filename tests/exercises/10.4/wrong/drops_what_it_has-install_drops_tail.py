"""Throws the whole log away on install: entries behind the snapshot that it had acknowledged are lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    (
        "rest = self.log[count:] if self.log.term_at(count) == last_term else []",
        "rest = []",
    ),
)
