"""Half of the members count as a majority."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def is_majority(self, servers):
        return 2 * len(set(servers)) >= len(self.members())
