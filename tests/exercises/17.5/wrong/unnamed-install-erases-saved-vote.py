"""Installing a snapshot overwrites the saved vote.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def install(self, snapshot):
        super().install(snapshot)
        self.ctx.save(voted_for=None)
