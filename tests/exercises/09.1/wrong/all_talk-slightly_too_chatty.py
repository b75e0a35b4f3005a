"""All beat to all three times a second: 60 messages a second, where 50 are allowed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/everybody_beats.py",
    ('ctx.set_timer("beat", 0.5)', 'ctx.set_timer("beat", 1 / 3)'),
)
