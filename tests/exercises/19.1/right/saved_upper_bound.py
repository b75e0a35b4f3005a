"""The node saves an upper bound now and then, and ignores requests after a restart until it has passed.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/base/1.py",
    (
        '        self.last = ctx.load("last", [0, 0])',
        """\
        self.last = [0, 0]
        self.floor = ctx.load("bound", 0)""",
    ),
    (
        "        millis, counter = max(self.last, message.after)",
        """\
        if physical <= self.floor:
            return
        self.floor = 0
        millis, counter = max(self.last, message.after)""",
    ),
    (
        "        ctx.save(last=self.last)",
        """\
        if self.last[0] >= ctx.load("bound", 0):
            ctx.save(bound=self.last[0] + 200)""",
    ),
)
