"""It has no timer: what is lost stays lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/11.1/1.py",
    ('            ctx.set_timer("again", ctx.random.uniform(0.2, 0.8))\n', ""),
)
