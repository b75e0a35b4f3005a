"""A follower discards its whole log for any snapshot beyond its commit index."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def install(self, snapshot):
        if snapshot["index"] > self.commit_index:
            self.log = []
        super().install(snapshot)
