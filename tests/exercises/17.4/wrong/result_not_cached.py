"""A retry gets the result of the most recent command of any client."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def execute(self, entry):
        client_id, sequence = entry.get("session", (None, None))
        if client_id is None or self.sessions.get(client_id, {}).get("sequence") != sequence:
            self.last_result = super().execute(entry)
        return self.last_result
