"""A server sends its vote and saves it afterward."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def record_vote(self, candidate):
        self.voted_for = candidate

    def on_request_vote(self, message, sender, ctx):
        super().on_request_vote(message, sender, ctx)
        self.save_term_and_vote()
