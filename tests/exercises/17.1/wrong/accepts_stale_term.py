"""A follower accepts AppendEntries from an earlier term."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def accept_leader(self, term, leader):
        return super().accept_leader(max(term, self.term), leader)
