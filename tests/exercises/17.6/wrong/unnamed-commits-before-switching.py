"""A single server commits the entry that adds a second one without waiting for that server.

openraft's leader took its shortcut for committing alone even if an appended entry changed the quorum.

Reported in: https://github.com/databendlabs/openraft/pull/364
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def is_on_majority(self, index):
        return self.committed_members() == [self.ctx.me] or super().is_on_majority(index)
