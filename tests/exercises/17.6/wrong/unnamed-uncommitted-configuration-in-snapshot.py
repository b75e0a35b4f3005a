"""A snapshot stores the latest configuration, even an uncommitted one.

Canonical's Raft could store an uncommitted configuration in a snapshot, which made a rollback impossible.

Reported in: https://github.com/canonical/raft/issues/250
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def make_snapshot(self):
        return {**super().make_snapshot(), "members": self.members()}
