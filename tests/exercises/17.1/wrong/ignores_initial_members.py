"""The group always consists of all nodes."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def members(self):
        return sorted([self.ctx.me, *self.ctx.peers])
