"""A follower saves its log only if it has grown.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    ("        changed = False\n", "        before = self.last()\n"),
    ("                changed = True\n", ""),
    ("if changed:", "if self.last() > before:"),
)
