"""Milestones 17.1 to 17.4 only, without a no-op entry."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    on_add_server = on_remove_server = None
    on_install_snapshot = None

    def has_live_leader(self):
        return False

    def compact(self):
        pass

    def begin_term(self):
        self.broadcast()
