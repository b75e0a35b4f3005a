"""Restores a peer only when it has been heard for two seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/base/1.py",
    (
        """\
        self.suspected = set()
""",
        """\
        self.suspected = set()
        self.again = {}
""",
    ),
    (
        """\
        if sender in self.suspected:
""",
        """\
        if sender in self.suspected:
            self.again.setdefault(sender, ctx.now())
        if sender in self.again and ctx.now() - self.again[sender] > 2:
            del self.again[sender]
""",
    ),
)
