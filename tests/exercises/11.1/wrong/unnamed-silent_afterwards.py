"""Breaks “whoever asks has an answer within five seconds”: when a node knows the chosen value, it no longer
begins anything for those who ask later, and does not answer them either."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/4.py",
    (
        """\
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
        elif len(self.waiting) == 1:
""",
        """\
        if self.chosen is None and len(self.waiting) == 1:
""",
    ),
    ("if self.waiting:", "if self.chosen is None:"),
)
