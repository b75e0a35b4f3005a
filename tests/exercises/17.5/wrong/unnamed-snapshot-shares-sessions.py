"""The snapshot refers to the live sessions instead of a copy.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('"sessions": dict(self.sessions)', '"sessions": self.sessions'),
)
