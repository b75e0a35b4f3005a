"""Break requirement 7: a late state erases committed appends at a tail that is still joining."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    (
        "if sender == self.before and not self.ready:",
        "if sender == self.before and self.chain.joining == ctx.me:",
    ),
)
