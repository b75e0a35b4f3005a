"""The values are on the disk; what was seen is in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    (
        'self.values = ctx.load("values", [])',
        'self.values, self.seen = ctx.load("values", []), set()',
    ),
    (
        """\
        new = [value for value in values if value not in self.values]
        if new:
""",
        """\
        new = [value for value in values if value not in self.seen]
        if new:
            self.seen.update(new)
""",
    ),
)
