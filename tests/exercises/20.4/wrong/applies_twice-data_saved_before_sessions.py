"""Break requirement 5: the origin crashes between its two saves."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        """\
        ctx.save(data=self.data, sessions=self.sessions)
""",
        """\
        ctx.save(data=self.data)
        ctx.save(sessions=self.sessions)
""",
    ),
)
