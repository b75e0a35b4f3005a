"""Break requirement 4: the origin crashes after it sent a result and before it saved the
append.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        """\
        ctx.save(data=self.data, sessions=self.sessions)
        self.writers[message.key] -= 1
        ctx.send(message.client, result)
""",
        """\
        self.writers[message.key] -= 1
        ctx.send(message.client, result)
        ctx.save(data=self.data, sessions=self.sessions)
""",
    ),
)
