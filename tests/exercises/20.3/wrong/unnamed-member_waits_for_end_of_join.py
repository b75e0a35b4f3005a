"""A member whose first configuration names another server as joining does nothing until the join has ended."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def on_chain(self, message, sender, ctx):
        had_state = self.has_state
        super().on_chain(message, sender, ctx)
        self.has_state = had_state or message.joining is None
