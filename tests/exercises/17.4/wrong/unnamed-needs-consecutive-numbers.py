"""The server applies only the next consecutive number.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ('if entry["sequence"] > sequence:', 'if entry["sequence"] == sequence + 1:'),
)
