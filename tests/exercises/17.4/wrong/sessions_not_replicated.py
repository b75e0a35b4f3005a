"""Only the leader records sessions."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def execute(self, entry):
        if self.role == "leader":
            return super().execute(entry)
        return self.machine.apply(entry["command"])
