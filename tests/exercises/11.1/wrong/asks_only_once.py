"""It has no timer: what is lost stays lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    ('            ctx.set_timer("again", ctx.random.uniform(0.2, 0.8))\n', ""),
)
