"""The server confirms a read with a response to a request that was sent before the read arrived.

Model-written from the notebook alone. The timeout of its calls was raised afterward, because a timeout
below the election timeout hides the mistake.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "coroutines_per_entry_keys",
    ("self.confirmed[peer] = sent_round", "self.confirmed[peer] = self.round"),
    ("request, 0.09)", "request, 1.0)"),
)
