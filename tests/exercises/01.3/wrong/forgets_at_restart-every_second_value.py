"""Every second value is saved, and with it the one before."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/2.py",
    (
        """\
            ctx.save(values=self.values)
""",
        """\
            if len(self.values) % 2 == 0:
                ctx.save(values=self.values)
""",
    ),
)
