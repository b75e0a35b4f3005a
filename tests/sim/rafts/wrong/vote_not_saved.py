"""Bug: grant a vote without saving it, so that the node can vote again after a crash."""

from right import Raft


class Wrong(Raft):
    def save_vote(self, ctx):
        pass
