"""The server grants a vote to a request from an earlier term.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("grant = message.term == self.term and ", "grant = "),
)
