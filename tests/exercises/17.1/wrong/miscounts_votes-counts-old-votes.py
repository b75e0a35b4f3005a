"""The server counts votes from earlier terms.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('self.role == "candidate" and message.term == self.term and', 'self.role == "candidate" and'),
)
