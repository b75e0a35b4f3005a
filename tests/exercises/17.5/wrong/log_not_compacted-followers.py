"""Only the leader takes snapshots."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def compact(self):
        if self.role == "leader":
            super().compact()
