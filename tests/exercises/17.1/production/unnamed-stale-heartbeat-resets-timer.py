"""The heartbeats of a deposed leader postpone the election."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    ("        if term < self.term:", "        self.reset_election_timer()\n        if term < self.term:"),
)
