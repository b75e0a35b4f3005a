"""An acknowledgement that arrives after the recovery commits the leader's whole log."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/11.2/plain_handlers.py",
    (" or self.leads == self.tries", ""),
)
