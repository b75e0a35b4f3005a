"""The server commits an entry of an earlier term by counting replicas.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "polling_batches",
    ("self.stamp(index) == self.term and self.enough", "self.enough"),
)
