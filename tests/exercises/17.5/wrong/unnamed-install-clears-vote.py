"""A follower forgets its vote when it installs a snapshot.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def install(self, snapshot):
        if snapshot["index"] > self.commit_index:
            self.voted_for = None
        super().install(snapshot)
