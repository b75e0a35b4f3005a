"""Break requirement 8: the result of an append is lost, and the head ignores the retry."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    (
        """\
        self.ready = False
""",
        """\
        self.ready = False
        self.started = []
""",
    ),
    (
        """\
        elif self.before is None:
""",
        """\
        elif self.before is None and message not in self.started:
            self.started.append(message)
""",
    ),
)
