"""Hands seconds to setTimeout, which takes milliseconds, so replies that come in time are given up. Breaks the
limit of timeout_s seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    ("socket.setTimeout(1000 * self.timeout_s)", "socket.setTimeout(self.timeout_s)"),
)
