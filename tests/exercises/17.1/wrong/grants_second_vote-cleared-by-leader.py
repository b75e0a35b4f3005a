"""A server clears its vote when it learns who the leader is.

Zeebe reset `lastVotedFor` whenever it updated the leader, and elected two leaders in one term.

Reported in: https://github.com/camunda/camunda/pull/5368
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def accept_leader(self, term, leader):
        is_accepted = super().accept_leader(term, leader)
        if is_accepted:
            self.voted_for = None
        return is_accepted
