"""A follower acknowledges entries and saves them afterward."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_log(self):
        if self.role == "leader":
            super().save_log()
        else:
            self.ctx.set_timer("save", 0)

    def on_timer(self, name, ctx):
        if name == "save":
            super().save_log()
        else:
            super().on_timer(name, ctx)
