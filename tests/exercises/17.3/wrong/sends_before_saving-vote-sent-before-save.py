"""The server sends the vote and then saves it.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("            self.persist(ctx)  # vote\n", ""),
    ("RequestVoteResponse(self.term, grant))\n", "RequestVoteResponse(self.term, grant))\n        self.persist(ctx)\n"),
)
