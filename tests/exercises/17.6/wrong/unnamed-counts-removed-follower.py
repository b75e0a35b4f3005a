"""Requirement 2. A removed follower's late acknowledgement counts toward a commit."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "self.is_majority([self.ctx.me, *followers])",
        "2 * (len(followers) + (self.ctx.me in self.members())) > len(self.members())",
    ),
)
