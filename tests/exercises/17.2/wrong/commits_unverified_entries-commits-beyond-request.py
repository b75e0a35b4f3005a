"""A follower commits up to the end of its log, not of the request.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "coroutines_per_entry_keys",
    ("self.run_until(min(match, message.leader_commit))", "self.run_until(min(self.top, message.leader_commit))"),
)
