"""Break requirement 4: the origin restarts before its first append, and skips the grace period."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        "self.grace_end = ctx.now() + ORIGIN_LEASE_S",
        "self.grace_end = ctx.now() + (ORIGIN_LEASE_S if self.data else 0)",
    ),
)
