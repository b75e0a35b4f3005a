"""After a restart, a server uses `initial_members` and ignores the configurations that it has stored.

d-engine rebuilt the membership from its configuration file at every restart.

Reported in: https://github.com/deventlab/d-engine/issues/431
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_start(self, ctx):
        super().on_start(ctx)
        self.restored_through = self.last_index()

    def members(self):
        index, members = self.configuration_at(self.last_index())
        return members if index > self.restored_through else list(self.initial_members)
