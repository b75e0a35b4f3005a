"""A candidate does not save its vote for itself."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_term_and_vote(self):
        self.ctx.save(term=self.term, voted_for=None if self.voted_for == self.ctx.me else self.voted_for)
