"""Break requirement 3: the origin is fast and a partitioned cache is slow."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/right/expiry_identifies_the_lease.py",
    ("ORIGIN_LEASE_S = LEASE_S * 1.11", "ORIGIN_LEASE_S = LEASE_S * 1.05"),
    ('ctx.set_timer("flush", 0.05)', 'ctx.set_timer("flush", 0.02)'),
)
