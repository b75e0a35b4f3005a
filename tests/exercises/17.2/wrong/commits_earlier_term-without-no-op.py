"""The leader appends no no-op entry, and commits any entry that a majority stores."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def begin_term(self):
        self.broadcast()

    def may_commit(self, index):
        return self.is_on_majority(index)
