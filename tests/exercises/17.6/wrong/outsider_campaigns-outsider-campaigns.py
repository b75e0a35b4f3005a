"""A server that was never a member starts elections.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        "            if ctx.me in self.members():\n                self.campaign",
        "            if True:\n                self.campaign",
    ),
)
