"""Has 0.02 for 0.2. Breaks "about every 0.2 seconds"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    ('ctx.set_timer("again", 0.2)', 'ctx.set_timer("again", 0.02)'),
)
