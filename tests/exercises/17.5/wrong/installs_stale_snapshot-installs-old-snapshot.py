"""The server installs a snapshot that is older than its state.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        "        if index > self.commit:\n            keep = index <= self.last() and",
        '        if index != self.snap["index"]:\n            keep = self.snap["index"] < index <= self.last() and',
    ),
)
