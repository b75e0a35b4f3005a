"""Waits 2.5 s for a silent peer, so a dead leader is still named after two seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/everybody_beats.py",
    ("ctx.set_timer(sender, 1.2)", "ctx.set_timer(sender, 2.5)"),
)
