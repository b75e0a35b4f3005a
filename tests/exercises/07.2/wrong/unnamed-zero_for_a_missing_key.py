"""Returns 0 instead of None for a key that has never been written."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    (
        "ctx.reply(message, ReadOk(copy.value))",
        "ctx.reply(message, ReadOk(copy.value if copy.version[0] else 0))",
    ),
)
