"""The server acknowledges a snapshot without saving it.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("            self.persist(ctx)  # install\n", ""),
)
