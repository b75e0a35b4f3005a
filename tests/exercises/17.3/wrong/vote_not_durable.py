"""The term is saved without the vote."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_term_and_vote(self):
        self.ctx.save(term=self.term)
