"""The server clears its vote on every AppendEntries.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        '        self.role, self.leader, self.heard_at = "follower", sender, ctx.now()\n',
        '        self.role, self.leader, self.heard_at = "follower", sender, ctx.now()\n        self.vote = None\n',
    ),
)
