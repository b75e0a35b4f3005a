"""The server keeps the entries after a snapshot although they conflict with it.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (" if keep else []", ""),
)
