"""Requirement 1. With one follower cut off, the idle leader stores 28 commands. The limit is 10."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "    def compact(self):\n",
        "    def compact(self):\n"
        '        if self.role == "leader" and any(self.match_index.get(peer, 0) <= self.snapshot["index"'
        "] for peer in self.peers()):\n"
        "            return\n",
    ),
)
