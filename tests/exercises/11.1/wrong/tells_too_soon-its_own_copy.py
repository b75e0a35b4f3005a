"""A node that has accepted a value itself tells it to its client at once, though no majority may have it, and
another one may be chosen. Breaks 'all clients are told the same value' when a proposer dies after its first
Accept."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/2.py",
    (
        """\
        if self.chosen is not None:
            self.answer(self.chosen, ctx)
""",
        """\
        known = self.chosen if self.chosen is not None else self.accepted[1]
        if known is not None:
            self.answer(known, ctx)
""",
    ),
)
