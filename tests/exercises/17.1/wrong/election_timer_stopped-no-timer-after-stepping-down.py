"""A leader that steps down because of a response never restarts its election timer.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('        if self.role == "leader":\n            self.reset_election(ctx)\n', ""),
)
