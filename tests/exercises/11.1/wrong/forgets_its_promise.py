"""What is accepted is saved, and a promise is not."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        """\
            self.promised = message.ballot
            ctx.save(promised=self.promised)
""",
        """\
            self.promised = message.ballot
""",
    ),
)
