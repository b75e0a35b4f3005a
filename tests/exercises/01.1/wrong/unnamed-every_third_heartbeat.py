"""Sends every 0.3 s. When two heartbeats get lost, the silence is 0.9 s long, and it suspects a living node."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/base/1.py",
    ('ctx.set_timer("beat", 0.1)', 'ctx.set_timer("beat", 0.3)'),
)
