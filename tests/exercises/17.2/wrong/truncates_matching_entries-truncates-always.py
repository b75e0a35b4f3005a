"""The server truncates after prev_log_index on every request.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        "        changed = False\n",
        '        changed = True\n        del self.log[max(prev, self.commit) - self.snap["index"] :]\n',
    ),
)
