"""Has one patience for all peers, so a bad link slows the suspicion of a peer that was never restored. Breaks
"suspected within 1 s"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    ("self.patience = {peer: 0.6 for peer in ctx.peers}", "self.patience = 0.6"),
    (
        "if peer not in self.suspected and ctx.now() - self.heard[peer] > self.patience[peer]:",
        "if peer not in self.suspected and ctx.now() - self.heard[peer] > self.patience:",
    ),
    (
        "self.patience[sender] = min(2 * self.patience[sender], 5.0)",
        "self.patience = min(2 * self.patience, 5.0)",
    ),
)
