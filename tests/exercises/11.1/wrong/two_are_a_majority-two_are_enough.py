"""Takes two nodes for a majority; among five, two pairs choose different values."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    ("self.quorum = (len(ctx.peers) + 1) // 2 + 1", "self.quorum = 2"),
)
