"""A snapshot omits the sessions."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def make_snapshot(self):
        return {**super().make_snapshot(), "sessions": {}}
