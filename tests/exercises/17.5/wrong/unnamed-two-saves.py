"""The snapshot and the shortened log are saved in separate steps."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_snapshot(self):
        self.ctx.save(snapshot=self.snapshot)
        self.save_log()
