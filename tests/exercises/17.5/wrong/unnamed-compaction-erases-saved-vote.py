"""Taking a snapshot overwrites the saved vote.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def compact(self):
        super().compact()
        self.ctx.save(voted_for=None)
