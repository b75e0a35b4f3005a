"""The server changes the membership before it has committed an entry of its term.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (" or self.term_at(self.commit) != self.term", ""),
)
