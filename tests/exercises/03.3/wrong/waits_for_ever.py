"""Sets no limit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/2.py",
    ("            socket.setTimeout(self.timeout_s * 1000)\n", ""),
)
