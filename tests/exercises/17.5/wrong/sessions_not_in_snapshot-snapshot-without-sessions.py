"""The server leaves the sessions out of the snapshot.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('"sessions": dict(self.sessions)', '"sessions": {}'),
)
