"""Keeps the voters of earlier campaigns: votes of different terms add up to a false majority."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    (
        "self.voters = {ctx.me}",
        'self.voters = getattr(self, "voters", set()) | {ctx.me}',
    ),
)
