"""Watches only peers that it has heard. Breaks "also one that never spoke"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    ("self.heard = {peer: ctx.now() for peer in ctx.peers}", "self.heard = {}"),
    (
        "if peer not in self.suspected and ctx.now() - self.heard[peer] > self.patience[peer]:",
        "if peer not in self.suspected and ctx.now() - self.heard.get(peer, ctx.now()) > self.patience[peer]:",
    ),
)
