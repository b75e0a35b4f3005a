"""The server ignores RequestVote from servers outside its configuration.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("if self.sticky(ctx):", "if self.sticky(ctx) or sender not in self.members():"),
)
