"""The server counts a duplicated vote twice.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("self.votes = {ctx.me}", "self.votes = [ctx.me]"),
    ("self.votes.add(sender)", "self.votes.append(sender)"),
    ("if self.quorum(self.votes):", "if 2 * len(self.votes) > len(self.members()):"),
)
