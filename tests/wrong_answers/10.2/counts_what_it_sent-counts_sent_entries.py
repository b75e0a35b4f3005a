"""Counts self.next instead of self.match: entries that were sent but never arrived are committed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/10.2/first_conflict.py",
    (
        "copies = 1 + sum(self.match[name] >= count for name in ctx.peers)",
        "copies = 1 + sum(self.next[name] >= count for name in ctx.peers)",
    ),
)
