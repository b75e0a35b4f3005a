"""Waits five seconds after trouble: the copy is not right within three."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/always_read_again.py",
    ("time.sleep(0.1)", "time.sleep(5)"),
)
