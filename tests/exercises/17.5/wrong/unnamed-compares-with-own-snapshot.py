"""Requirement 6. A snapshot between the server's own snapshot and its commit index moves its state backward."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    ('snapshot["index"] > self.commit_index', 'snapshot["index"] > self.snapshot["index"]'),
)
