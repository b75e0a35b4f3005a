"""Break requirement 4: a read just below latest makes no promise, the clock steps back, and a write follows."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/durable_promise_single_sleep.py",
    (
        """\
        ctx.save(promise=max(message.timestamp, ctx.load("promise", 0)))
""",
        """\
        if message.timestamp >= now_interval(ctx)[1]:
            ctx.save(promise=max(message.timestamp, ctx.load("promise", 0)))
""",
    ),
)
