"""Sends a heartbeat every half second, and waits longer to make up for it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/base/1.py",
    (
        "self.patience = {peer: 0.7 for peer in ctx.peers}",
        "self.patience = {peer: 0.8 for peer in ctx.peers}",
    ),
    ('ctx.set_timer("beat", 0.1)', 'ctx.set_timer("beat", 0.5)'),
)
