"""A version is count and node: two writes at once through one node get the same one, and the copies differ for
good."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        "number = [newest.number[0] + 1, ctx.me, ctx.random.random()]",
        "number = [newest.number[0] + 1, ctx.me]",
    ),
)
