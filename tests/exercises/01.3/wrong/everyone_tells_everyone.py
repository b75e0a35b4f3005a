"""Whoever learns a value tells all other nodes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    (
        "self.owed = {peer: set(self.values) for peer in message.topology[ctx.me]}",
        "self.owed = {peer: set(self.values) for peer in ctx.peers}",
    ),
)
