"""The leader commits an entry as soon as it has appended it."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def is_on_majority(self, index):
        return True
