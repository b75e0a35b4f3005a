"""Parts a node's writes by a counter in memory: after a crash a number is used again for another value, and copies
differ."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        """\
        self.kept = ctx.load("kept", {})
""",
        """\
        self.kept = ctx.load("kept", {})
        self.writes = 0
""",
    ),
    (
        """\
        number = [newest.number[0] + 1, ctx.me, ctx.random.random()]
""",
        """\
        self.writes += 1
        number = [newest.number[0] + 1, ctx.me, self.writes]
""",
    ),
)
