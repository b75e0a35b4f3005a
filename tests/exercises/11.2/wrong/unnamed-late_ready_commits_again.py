"""An acknowledgement that arrives after the recovery commits the leader's whole log."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/right/plain_handlers.py",
    (" or self.leads == self.tries", ""),
)
