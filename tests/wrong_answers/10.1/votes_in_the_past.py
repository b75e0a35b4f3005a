"""Does not look at the term of whoever asks."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.1/1.py",
    (
        "granted = message.term == self.term and self.vote in (None, sender) and self.may_lead(message)",
        "granted = (message.term != self.term or self.vote in (None, sender)) and self.may_lead(message)",
    ),
)
