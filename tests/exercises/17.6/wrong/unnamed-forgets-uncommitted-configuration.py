"""A restarted server returns to the last configuration that it knew to be committed.

Zeebe saved a configuration only on commit, so a restart forgot an appended but uncommitted one.

Reported in: https://github.com/camunda/camunda/issues/57389
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_start(self, ctx):
        super().on_start(ctx)
        self.restored_through = self.last_index()
        self.restored_members = ctx.load("members", self.snapshot["members"])

    def apply(self, entry, request):
        if "members" in entry:
            self.restored_members = entry["members"]
            self.ctx.save(members=entry["members"])
        super().apply(entry, request)

    def members(self):
        index, members = self.configuration_at(self.last_index())
        return members if index > self.restored_through else self.restored_members
