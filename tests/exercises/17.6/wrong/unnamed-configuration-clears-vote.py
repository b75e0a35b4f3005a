"""A follower forgets its vote when its configuration changes.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def store(self, previous, entries):
        members = self.members()
        super().store(previous, entries)
        if self.members() != members:
            self.voted_for = None
