"""Requirement 4. A leader of five, cut off with one follower, takes two removals at once. The pair is then a
majority of three, while the other three servers elect their own leader.
"""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "elif self.has_pending_change() or not self.has_committed_in_term():",
        "elif (isinstance(message, AddServer) and self.has_pending_change()) or not self.has_committed_in_term():",
    ),
)
