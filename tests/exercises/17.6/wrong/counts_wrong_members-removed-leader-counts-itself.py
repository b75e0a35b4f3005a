"""A leader that removes itself counts itself.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("set(servers) & set(self.members())", "set(servers) & {*self.members(), self.leader}"),
)
