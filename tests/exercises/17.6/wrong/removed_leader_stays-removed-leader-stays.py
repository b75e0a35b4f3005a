"""A removed leader keeps leading.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("            if ctx.me not in members:", "            if False:"),
)
