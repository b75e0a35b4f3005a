"""The leader starts a change while the previous one is uncommitted.

The leader of Valkey's Raft cluster did not wait for one join to commit before it proposed the next.

Reported in: https://github.com/valkey-io/valkey/issues/3926
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def has_pending_change(self):
        return False

    def step_down_if_removed(self):
        if self.ctx.me not in self.members() and self.ctx.me not in self.committed_members():
            super().step_down_if_removed()
