"""The server applies a retry again if the stored result is None.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        'if entry["sequence"] > sequence:',
        'if entry["sequence"] > sequence or (entry["sequence"] == sequence and result is None):',
    ),
)
