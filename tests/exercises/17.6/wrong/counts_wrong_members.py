"""A leader that is removing itself still counts itself toward the majority.

Zeebe's leader always included itself in the quorum, also when it was leaving the cluster.

Reported in: https://github.com/camunda/camunda/pull/15232
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def is_on_majority(self, index):
        followers = [peer for peer in self.peers() if self.match_index.get(peer, 0) >= index]
        return 2 * (len(followers) + 1) > len(self.members())
