"""Six random digits, which look like plenty."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.2/right/random_128_bits.py",
    (
        'ctx.reply(message, GenerateOk(f"{ctx.random.getrandbits(128):032x}"))',
        "ctx.reply(message, GenerateOk(ctx.random.randrange(10**6)))",
    ),
)
