"""Break requirement 4: a write gets exactly the timestamp of an answered read."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/durable_promise_single_sleep.py",
    (
        'timestamp = max(now_interval(ctx)[1], ctx.load("promise", 0) + 1)',
        'timestamp = max(now_interval(ctx)[1], ctx.load("promise", 0))',
    ),
)
