"""Bug: save neither the term nor the vote, so that a crash loses both."""

from right import Raft


class Wrong(Raft):
    def save_term(self, ctx):
        pass

    def save_vote(self, ctx):
        pass
