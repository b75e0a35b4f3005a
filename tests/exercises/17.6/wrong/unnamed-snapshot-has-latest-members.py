"""The server puts the latest configuration into the snapshot.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("self.config(self.applied)[1]", "self.members()"),
)
