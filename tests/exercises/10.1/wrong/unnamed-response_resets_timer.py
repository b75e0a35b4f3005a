"""Each vote that a candidate receives resets its election timer."""

from tests.lessons.edited_solution import edited

Elections = edited(
    "x-10-1",
    "Elections",
    ("self.votes.add(sender)", "self.votes.add(sender)\n            self.reset_election_timer(ctx)"),
)
