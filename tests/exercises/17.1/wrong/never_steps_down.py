"""A leader ignores higher terms."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_append_entries(self, message, sender, ctx):
        if self.role != "leader":
            super().on_append_entries(message, sender, ctx)

    def observe_term(self, term):
        if self.role != "leader":
            super().observe_term(term)
