"""A version is only a count: two writes at once get the same one, and reads go to and fro between them."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        "number = [newest.number[0] + 1, ctx.me, ctx.random.random()]",
        "number = [newest.number[0] + 1]",
    ),
)
