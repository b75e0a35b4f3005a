"""Break requirement 4: a read in the past lowers the promise of a read in the future, and a write follows."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/durable_promise_single_sleep.py",
    ('ctx.save(promise=max(message.timestamp, ctx.load("promise", 0)))', "ctx.save(promise=message.timestamp)"),
)
