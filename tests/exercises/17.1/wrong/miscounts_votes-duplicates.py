"""A candidate counts responses instead of voters.

A candidate in akka-raft did not distinguish between several votes from the same follower.

Reported in: https://github.com/ktoso/akka-raft/issues/45
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def campaign(self):
        self.tally = 0
        super().campaign()

    def count_vote(self, voter):
        self.tally += 1
        if 2 * self.tally > len(self.members()):
            self.become_leader()
