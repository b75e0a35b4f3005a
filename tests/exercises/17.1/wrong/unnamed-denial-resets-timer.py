"""A request for a vote postpones the election even if it is denied."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17", "RaftNode", ("            self.record_vote(sender)\n    ", "            self.record_vote(sender)\n")
)
