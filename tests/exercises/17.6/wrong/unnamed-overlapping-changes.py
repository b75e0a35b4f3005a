"""The server starts a change while another is uncommitted.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("self.config()[0] > self.commit or ", ""),
)
