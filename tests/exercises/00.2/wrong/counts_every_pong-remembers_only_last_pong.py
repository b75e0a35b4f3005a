"""Ignores only a repetition of the latest pong, so an older one is counted again. Breaks "each number is counted
once"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    (
        """\
        self.total = 0
""",
        """\
        self.total = 0
        self.last = None
""",
    ),
    (
        """\
        if message.number != self.number:
            return
""",
        """\
        if message.number == self.last or self.number > 5:
            return
        self.last = message.number
""",
    ),
)
