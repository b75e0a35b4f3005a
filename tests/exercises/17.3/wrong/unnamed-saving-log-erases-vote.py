"""Saving the log overwrites the saved vote.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_log(self):
        self.ctx.save(log=self.log, voted_for=None)
