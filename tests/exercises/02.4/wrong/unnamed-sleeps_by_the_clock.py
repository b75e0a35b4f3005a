"""Waits with time.sleep, and not with the function that it was given."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/names_its_argument.py",
    ("self.sleep(seconds=wait)", "time.sleep(wait)"),
)
