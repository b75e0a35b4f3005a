"""It takes a value for chosen when a majority has promised."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        """\
                self.everybody(Accept(self.ballot, value), ctx)
""",
        """\
                self.everybody(Accept(self.ballot, value), ctx)
                self.answer(value, ctx)
""",
    ),
)
