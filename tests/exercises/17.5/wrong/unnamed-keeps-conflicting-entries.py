"""A follower keeps the entries after a snapshot even if they conflict with it."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def replace_log_prefix(self, snapshot):
        self.log = self.entries_after(snapshot["index"])
        self.snapshot = snapshot
        self.save_snapshot()
