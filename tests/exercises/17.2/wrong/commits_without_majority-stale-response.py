"""The leader counts acknowledgements from its earlier terms."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_append_entries_response(self, message, sender, ctx):
        self.observe_term(message.term)
        if self.role == "leader" and sender in self.next_index:
            if message.success:
                message.match_index = min(message.match_index, self.last_index())
            self.record_response(message, sender)
