"""The server keeps match indexes from its earlier term as leader.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("self.next, self.match = {}, {}", "self.next = {}"),
)
