"""Notes the suspicion again on every beat. Breaks "when you begin to suspect a peer"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        "if peer not in self.suspected and ctx.now() - self.heard[peer] > self.patience[peer]:",
        "if ctx.now() - self.heard[peer] > self.patience[peer]:",
    ),
)
