"""Milestones 17.1 to 17.5 only, without a no-op entry."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    on_add_server = on_remove_server = None

    def has_live_leader(self):
        return False

    def begin_term(self):
        self.broadcast()
