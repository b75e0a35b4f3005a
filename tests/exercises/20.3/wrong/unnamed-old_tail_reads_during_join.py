"""Break requirement 3: the old tail answers gets with appends that the new tail lacks."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    ("if self.after is None:", "if self.after in (None, self.chain.joining):"),
)
