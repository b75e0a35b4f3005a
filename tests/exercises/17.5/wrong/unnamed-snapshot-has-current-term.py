"""The server stores the current term as the term of the snapshot.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('"term": self.term_at(self.applied)', '"term": self.term'),
)
