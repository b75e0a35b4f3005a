"""The log is saved only when it has become longer than the saved one."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_log(self):
        if len(self.log) > len(self.ctx.load("log", [])):
            super().save_log()
