"""Break requirement 4: a fast origin restarts just after it granted a lease to a slow cache."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        "self.grace_end = ctx.now() + ORIGIN_LEASE_S",
        "self.grace_end = ctx.now() + LEASE_S",
    ),
)
