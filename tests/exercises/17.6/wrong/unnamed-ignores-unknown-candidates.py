"""A server ignores candidates that are not in its configuration."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_request_vote(self, message, sender, ctx):
        if sender in self.members():
            super().on_request_vote(message, sender, ctx)
