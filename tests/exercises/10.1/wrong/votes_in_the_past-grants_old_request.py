"""Grants a request of an earlier term, with a vote of the present term: what should count for nothing uses it up."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    (
        "granted = message.term == self.current_term and self.voted_for in (None, sender)"
        " and self.is_up_to_date(message)",
        "granted = self.voted_for in (None, sender) and self.is_up_to_date(message)",
    ),
)
