"""Never sets a timeout. Breaks 'whoever waits longer than timeout_s gets an exception'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    ("                socket.setTimeout(1000 * self.timeout_s)\n", ""),
)
