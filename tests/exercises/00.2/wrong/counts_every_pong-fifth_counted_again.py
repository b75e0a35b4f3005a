"""Stays at number 5 when it is done, so a second pong for 5 is counted. Breaks "each number is counted once"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    (
        """\
        self.number += 1
        if self.number <= 5:
""",
        """\
        if self.number < 5:
            self.number += 1
""",
    ),
)
