"""A heartbeat does not restart the follower's election timer."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def accept_leader(self, term, leader):
        self.observe_term(term)
        if term < self.term:
            self.reject(leader, self.last_index())
            return False
        self.role = "follower"
        self.leader = leader
        return True
