"""The server sends heartbeats only every 150 ms.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('"heartbeat", 0.05', '"heartbeat", 0.15'),
)
