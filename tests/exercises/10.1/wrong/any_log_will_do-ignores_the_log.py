"""Votes without asking is_up_to_date: a node with an old log leads, and committed entries get lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    (
        "granted = message.term == self.current_term and self.voted_for in (None, sender)"
        " and self.is_up_to_date(message)",
        "granted = message.term == self.current_term and self.voted_for in (None, sender)",
    ),
)
