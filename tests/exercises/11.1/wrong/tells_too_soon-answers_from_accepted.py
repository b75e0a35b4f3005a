"""Tells a client the value that it has accepted itself, though no majority may ever accept that one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        """\
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
""",
        """\
            self.answer(self.chosen, ctx)
        elif self.accepted[1] is not None:
            self.answer(self.accepted[1], ctx)
        elif len(self.waiting) == 1:
""",
    ),
)
