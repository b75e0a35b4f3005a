"""The id is the saved counter alone, so two nodes give the same. Breaks "no id comes twice"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.2/right/name_and_saved_counter.py",
    (
        'ctx.reply(message, GenerateOk(f"{ctx.me}-{count}"))',
        "ctx.reply(message, GenerateOk(count))",
    ),
)
