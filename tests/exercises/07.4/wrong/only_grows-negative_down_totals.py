"""Lets the down totals go below zero, yet keeps the greater: subtractions are forgotten."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/up_and_down.py",
    (
        "side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)",
        "side[ctx.me] = side.get(ctx.me, 0) + message.delta",
    ),
    (
        "ctx.reply(message, ReadOk(sum(self.up.values()) - sum(self.down.values())))",
        "ctx.reply(message, ReadOk(sum(self.up.values()) + sum(self.down.values())))",
    ),
)
