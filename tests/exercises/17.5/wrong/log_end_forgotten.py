"""A candidate whose log is fully compacted reports 0 as its last term.

In RedisRaft's library, RequestVote had a last term of 0 when a snapshot had emptied the log.

Reported in: https://github.com/RedisLabs/raft/pull/2
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def last_position(self):
        return (self.log[-1]["term"] if self.log else 0, self.last_index())
