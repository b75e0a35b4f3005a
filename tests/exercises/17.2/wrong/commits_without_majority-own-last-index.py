"""The leader takes any success for an acknowledgement of its whole log."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def record_response(self, response, follower):
        if response.success:
            response.match_index = self.last_index()
        super().record_response(response, follower)
