"""The server takes half of the members for a majority.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("set(self.members())) > len", "set(self.members())) >= len"),
)
