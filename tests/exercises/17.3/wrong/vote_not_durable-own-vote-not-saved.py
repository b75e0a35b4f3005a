"""The server saves the term of its candidacy without its own vote.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("self.persist(ctx)  # candidacy", "ctx.save(term=self.term, vote=None)"),
)
