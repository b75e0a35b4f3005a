"""A candidate that receives a snapshot forgets its vote for itself.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_install_snapshot(self, message, sender, ctx):
        if self.role == "candidate" and message.term == self.term:
            self.voted_for = None
        super().on_install_snapshot(message, sender, ctx)
