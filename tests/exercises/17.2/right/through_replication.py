"""Milestones 17.1 and 17.2 only, without a no-op entry: nothing is saved."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    on_add_server = on_remove_server = None
    on_install_snapshot = None

    def has_live_leader(self):
        return False

    def compact(self):
        pass

    def execute(self, entry):
        return self.machine.apply(entry["command"])

    def begin_term(self):
        self.broadcast()

    def save_term_and_vote(self):
        pass

    def save_log(self):
        pass
