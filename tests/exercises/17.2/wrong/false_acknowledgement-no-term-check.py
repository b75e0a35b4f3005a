"""The consistency check tests only that the preceding index exists."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_append_entries(self, message, sender, ctx):
        if message.prev_log_index <= self.last_index():
            message.prev_log_term = self.term_at(message.prev_log_index) or 0
        super().on_append_entries(message, sender, ctx)
