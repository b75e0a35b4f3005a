"""Only the leader records sessions.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        "            self.sessions[client] = [entry",
        '            if self.role == "leader":\n                self.sessions[client] = [entry',
    ),
)
