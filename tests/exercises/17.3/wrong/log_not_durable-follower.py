"""Only the leader saves its log."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_log(self):
        if self.role == "leader":
            super().save_log()
