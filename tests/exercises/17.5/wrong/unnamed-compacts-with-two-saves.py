"""The server saves the shortened log and the snapshot in two calls.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("self.persist(ctx)  # compact", "ctx.save(log=list(self.log))\n        ctx.save(snap=self.snap)"),
)
