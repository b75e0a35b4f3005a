"""The leader counts itself without saving its entry.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("        self.persist(ctx)  # leader\n", ""),
)
