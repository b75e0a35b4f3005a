"""Takes any pong for the one that it waits for. Breaks "until its pong has come"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/00.2/one_timer_set_anew.py",
    ("if message.number != self.number:", "if self.number > 5:"),
)
