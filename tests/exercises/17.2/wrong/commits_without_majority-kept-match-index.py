"""A re-elected leader keeps the match indexes of its earlier term."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    earlier = None

    def begin_term(self):
        self.match_index = self.earlier = self.earlier or self.match_index
        super().begin_term()
