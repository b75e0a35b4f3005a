"""The server saves the commit index, and treats it as applied after a restart.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "polling_batches",
    ('self.advance(ctx.load("commit", 0), ctx)', 'self.commit = max(self.commit, ctx.load("commit", 0))'),
)
