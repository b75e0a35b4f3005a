"""The server ignores the setting `state_machine`."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_start(self, ctx):
        self.state_machine = Reference.state_machine
        super().on_start(ctx)
