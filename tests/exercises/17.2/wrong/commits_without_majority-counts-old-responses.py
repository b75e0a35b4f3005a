"""The server counts responses from an earlier term.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (" or message.term != self.term or sender not in self.next", " or sender not in self.next"),
)
