"""A follower acknowledges a snapshot that it keeps only in memory."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def install(self, snapshot):
        self.is_installing = True
        super().install(snapshot)
        self.is_installing = False

    def save_snapshot(self):
        if not getattr(self, "is_installing", False):
            super().save_snapshot()

    def save_log(self):
        super().save_snapshot()
