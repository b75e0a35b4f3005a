"""The server confirms a change that is already in its log before it is committed.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        "        elif self.config()[0] > self.commit or",
        "        elif members == self.members():\n"
        "            ctx.reply(message, MembershipChanged(members))\n"
        "        elif self.config()[0] > self.commit or",
    ),
)
