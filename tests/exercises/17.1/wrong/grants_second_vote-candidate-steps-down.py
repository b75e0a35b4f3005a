"""A candidate forgets its own vote when it steps down within its term.

In akka-raft, a candidate that received AppendEntries of its term forgot for whom it had voted.

Reported in: https://github.com/ktoso/akka-raft/issues/56
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def accept_leader(self, term, leader):
        if self.role == "candidate" and term == self.term:
            self.voted_for = None
        return super().accept_leader(term, leader)
