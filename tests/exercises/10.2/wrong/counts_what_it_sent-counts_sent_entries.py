"""Counts self.next_index instead of self.match_index: entries that were sent but never arrived are committed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        "copies = 1 + sum(self.match_index[name] >= count for name in ctx.peers)",
        "copies = 1 + sum(self.next_index[name] - 1 >= count for name in ctx.peers)",
    ),
)
