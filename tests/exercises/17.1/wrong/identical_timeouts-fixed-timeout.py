"""The server does not randomize the election timeout.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("ctx.random.uniform(0.2, 0.4)", "0.3"),
)
