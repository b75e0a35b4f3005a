"""A server compares only the lengths of the logs."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def is_up_to_date(self, request):
        return request.last_log_index >= self.last_index()
