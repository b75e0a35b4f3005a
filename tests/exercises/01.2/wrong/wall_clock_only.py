"""The time is taken for something that comes only once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.2/right/random_128_bits.py",
    (
        'ctx.reply(message, GenerateOk(f"{ctx.random.getrandbits(128):032x}"))',
        "ctx.reply(message, GenerateOk(ctx.now()))",
    ),
)
