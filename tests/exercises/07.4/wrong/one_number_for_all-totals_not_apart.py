"""All nodes count in the same two totals and keep the greater: of Adds at two nodes at once, one is lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/up_and_down.py",
    (
        "side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)",
        'side["all"] = side.get("all", 0) + abs(message.delta)',
    ),
)
