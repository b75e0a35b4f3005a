"""A server votes without comparing logs."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def is_up_to_date(self, request):
        return True
