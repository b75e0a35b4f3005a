"""Suspects after a quarter of a second."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/base/1.py",
    (
        "self.patience = {peer: 0.7 for peer in ctx.peers}",
        "self.patience = {peer: 0.25 for peer in ctx.peers}",
    ),
)
