"""A snapshot on disk omits the members.

SwarmKit's snapshots lacked the member list, which a restart could not rebuild from a compacted log.

Reported in: https://github.com/moby/swarmkit/pull/238
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def load(self):
        super().load()
        self.snapshot["members"] = list(self.initial_members)
