"""Takes any pong for the one that it waits for. Breaks "until its pong has come"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    ("if message.number != self.number:", "if self.number > 5:"),
)
