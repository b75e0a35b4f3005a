"""The server does not save a term that it learns from a message.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("            self.step_down(ctx)\n            self.persist(ctx)\n", "            self.step_down(ctx)\n"),
)
