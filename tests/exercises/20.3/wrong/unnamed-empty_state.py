"""An empty state is ignored."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def on_chain_state(self, message, sender, ctx):
        if message.data:
            super().on_chain_state(message, sender, ctx)
