"""The leader asserts that acknowledgements arrive in order. Only the random cases reorder them."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def record_response(self, response, follower):
        assert not response.success or response.match_index >= self.match_index.get(follower, 0)
        super().record_response(response, follower)
