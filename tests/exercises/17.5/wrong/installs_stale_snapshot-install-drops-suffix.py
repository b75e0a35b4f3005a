"""The server discards the whole log on InstallSnapshot, also matching entries after it.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (" if keep else []", " if False else []"),
)
