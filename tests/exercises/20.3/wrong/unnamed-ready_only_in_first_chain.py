"""Break requirement 8: an original member misses the first configuration."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    ("self.ready |= message.joining != ctx.me", "self.ready |= message.number == 1"),
)
