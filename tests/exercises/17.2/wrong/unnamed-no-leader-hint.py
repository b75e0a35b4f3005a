"""The server never gives a leader hint.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("not_leader_response(message, self.leader)", "not_leader_response(message, None)"),
)
