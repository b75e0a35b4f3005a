"""A follower takes a compacted preceding entry for a conflict, and deletes its log.

openraft treated a purged `prev_log_id` as a conflict and deleted all logs, including committed ones.

Reported in: https://github.com/databendlabs/openraft/issues/511
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_append_entries(self, message, sender, ctx):
        if message.term >= self.term and message.prev_log_index < self.snapshot["index"]:
            self.log = []
            self.save_log()
            self.restore_snapshot()
        super().on_append_entries(message, sender, ctx)
