"""The server serves ReadIndex reads before it has committed an entry of its term.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "coroutines_per_entry_keys",
    (
        "        if self.term_of(self.done) == self.term:\n            while",
        "        if self.leading:\n            while",
    ),
)
