"""The server answers a waiting client with the result of whichever entry has its index.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('term == entry["term"]:\n                    ctx.reply', "request is not None:\n                    ctx.reply"),
)
