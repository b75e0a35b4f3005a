"""Suspects after 0.15 s of silence. Breaks "nobody is suspected for two lost heartbeats"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        "self.patience = {peer: 0.6 for peer in ctx.peers}",
        "self.patience = {peer: 0.15 for peer in ctx.peers}",
    ),
)
