"""The server does not save a granted vote.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("            self.persist(ctx)  # vote\n", ""),
)
