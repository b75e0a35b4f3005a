"""The commit index is saved, so a restarted server never applies the earlier entries."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def commit(self, last_index):
        super().commit(last_index)
        self.ctx.save(commit_index=self.commit_index)

    def on_start(self, ctx):
        super().on_start(ctx)
        self.commit_index = ctx.load("commit_index", 0)
