"""The leader does not save the entries that it appends."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_log(self):
        if self.role != "leader":
            super().save_log()
