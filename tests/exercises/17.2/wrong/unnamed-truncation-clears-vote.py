"""A follower forgets its vote when it removes conflicting entries.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def truncate_from(self, index):
        if index <= self.last_index():
            self.voted_for = None
        super().truncate_from(index)
