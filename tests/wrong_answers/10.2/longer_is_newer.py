"""Takes the longer log for the newer one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.2/1.py",
    (
        "return (message.last_term, message.length) >= (self.log.term_at(len(self.log)), len(self.log))",
        "return message.length >= len(self.log)",
    ),
)
