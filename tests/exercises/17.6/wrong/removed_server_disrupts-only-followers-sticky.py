"""Only followers ignore disruptive candidates.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('return self.role == "leader" or ctx.now()', "return ctx.now()"),
)
