"""The server uses the last committed configuration.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("        return self.config()[1]", "        return self.config(self.commit)[1]"),
)
