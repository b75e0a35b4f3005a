"""Bug: commit entries of earlier terms by counting their replicas (Figure 8 of the Raft paper)."""

from right import Raft


class Wrong(Raft):
    def begin_term(self, ctx):
        pass  # A no-op entry at the start of the term would hide the bug.

    def may_commit(self, index):
        return True
