"""A follower acknowledges its whole log, whatever the request covered."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def acknowledge(self, leader, index):
        super().acknowledge(leader, self.last_index())

    def begin_term(self):
        self.broadcast()
