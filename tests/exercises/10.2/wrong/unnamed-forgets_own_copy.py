"""Does not count the leader's own copy: with a bare majority up, nothing is committed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        "copies = 1 + sum(self.match_index[name] >= count for name in ctx.peers)",
        "copies = sum(self.match_index[name] >= count for name in ctx.peers)",
    ),
)
