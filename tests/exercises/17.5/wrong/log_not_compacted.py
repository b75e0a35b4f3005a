"""The server never takes a snapshot."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def compact(self):
        pass
