"""Votes without asking may_lead: a node with an old log leads, and committed entries get lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/10.1/set_of_voters.py",
    (
        "granted = message.term == self.term and self.vote in (None, sender) and self.may_lead(message)",
        "granted = message.term == self.term and self.vote in (None, sender)",
    ),
)
