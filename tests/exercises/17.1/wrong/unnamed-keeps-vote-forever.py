"""A server keeps its vote when the term increases."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def observe_term(self, term):
        vote = self.voted_for
        super().observe_term(term)
        self.voted_for = vote
