"""A cached result of None is mistaken for a missing one."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def execute(self, entry):
        client_id, _ = entry.get("session", (None, None))
        if client_id in self.sessions and self.sessions[client_id]["result"] is None:
            del self.sessions[client_id]
        return super().execute(entry)
