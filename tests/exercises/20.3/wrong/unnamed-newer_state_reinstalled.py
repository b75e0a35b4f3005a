"""A server installs any newer state, even when it has a successor that needs the skipped updates."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/head_answers_after_ack.py",
    (
        "if sender == self.before and not self.ready:",
        "if sender == self.before and (not self.ready or message.index > self.index):",
    ),
)
