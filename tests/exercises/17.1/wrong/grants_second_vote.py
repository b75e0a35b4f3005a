"""A server does not remember its vote."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def record_vote(self, candidate):
        pass
