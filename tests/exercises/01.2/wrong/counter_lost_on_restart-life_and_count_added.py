"""Adds the number of its life to the counter instead of keeping them apart. Breaks "no id comes twice"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.2/right/life_number.py",
    (
        "ctx.reply(message, GenerateOk([ctx.me, self.life, self.count]))",
        "ctx.reply(message, GenerateOk([ctx.me, self.life + self.count]))",
    ),
)
