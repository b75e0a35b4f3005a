"""Break requirement 7: a shard with a small bound promises a timestamp 2E ahead, restarts, and assigns a smaller
one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/volatile_promise_quiet_start.py",
    ("await ctx.sleep(0.41)", 'await ctx.sleep(2 * ctx.load("clock_bound_ms", 50) / 1000 + 0.002)'),
)
