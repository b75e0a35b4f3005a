"""Does not ask whether the candidate's log is new enough."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        "granted = message.term == self.current_term and self.voted_for in (None, sender)"
        " and self.is_up_to_date(message)",
        "granted = message.term == self.current_term and self.voted_for in (None, sender)",
    ),
)
