"""The timeout equals the heartbeat's period, so a living leader is dropped whenever a beat is a bit slower."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/everybody_beats.py",
    ("ctx.set_timer(sender, 1.2)", "ctx.set_timer(sender, 0.5)"),
)
