"""The server has no sessions."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def execute(self, entry):
        return self.machine.apply(entry["command"])
