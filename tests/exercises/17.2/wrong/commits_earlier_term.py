"""The leader commits any entry that a majority stores.

LogCabin committed an entry on a quorum without requiring an entry of the current term on a quorum.

Reported in: https://github.com/logcabin/logcabin/issues/44
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def may_commit(self, index):
        return self.is_on_majority(index)
