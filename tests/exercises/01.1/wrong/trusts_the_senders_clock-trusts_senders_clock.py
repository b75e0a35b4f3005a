"""Compares the clock of the sender with its own, though they may be minutes apart. Breaks "a silent peer is
suspected within 1 s"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    ("self.heard[sender] = ctx.now()", "self.heard[sender] = message.clock_s"),
)
