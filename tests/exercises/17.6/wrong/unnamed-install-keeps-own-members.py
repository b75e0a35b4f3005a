"""Requirement 2. A follower misses two additions and catches up by snapshot. It still counts three members, and
wins with two votes of five.
"""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        '        if snapshot["index"] > self.commit_index:\n',
        '        if snapshot["index"] > self.commit_index:\n'
        '            snapshot = {**snapshot, "members": self.members()}\n',
    ),
)
