"""A follower overwrites conflicting entries in place, and keeps the entries after them.

MoFA's gateway replaced conflicting entries in place and never truncated the stale tail.

Reported in: https://github.com/mofa-org/mofa/pull/1151
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def store(self, previous, entries):
        start = previous - self.snapshot["index"]
        if entries and start >= 0:
            self.log[start : start + len(entries)] = entries
            self.save_log()
