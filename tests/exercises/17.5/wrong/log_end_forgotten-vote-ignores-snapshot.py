"""The server takes its last term for 0 in a vote when the log is empty.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (">= (self.term_at(self.last()), self.last())", '>= (self.log[-1]["term"] if self.log else 0, self.last())'),
)
