"""The server has neither leader stickiness nor pre-vote."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def has_live_leader(self):
        return False
