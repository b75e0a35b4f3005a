"""A follower deletes everything after the preceding index before it appends a request's entries.

openraft deleted the entries after `prev_log_id` even if they matched, which could lose a committed entry.

Reported in: https://github.com/databendlabs/databend/pull/3914
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def store(self, previous, entries):
        if entries:
            self.truncate_from(previous + 1)
            self.log.extend(entries)
            self.save_log()
