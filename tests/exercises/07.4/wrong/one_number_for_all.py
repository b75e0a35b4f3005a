"""One total for all nodes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/base/1.py",
    (
        "mine[ctx.me] = mine.get(ctx.me, 0) + abs(message.delta)",
        'mine[""] = mine.get("", 0) + abs(message.delta)',
    ),
)
