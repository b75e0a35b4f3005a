"""A leader keeps sending heartbeats after its own removal.

In raft-rs, a removed leader did not step down, and its heartbeats suppressed elections among the voters.

Reported in: https://github.com/tikv/raft-rs/pull/584
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def step_down_if_removed(self):
        pass
