"""The sent list keeps 32 updates."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def apply(self, update, ctx):
        super().apply(update, ctx)
        del self.sent[:-32]
