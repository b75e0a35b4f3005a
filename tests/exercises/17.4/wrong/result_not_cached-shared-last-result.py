"""The server answers a retry with the most recent result of any client.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        '            self.sessions[client] = [entry["sequence"], result]\n',
        "            self.sessions = {c: [n, result] for c, (n, _) in self.sessions.items()}\n"
        '            self.sessions[client] = [entry["sequence"], result]\n',
    ),
)
