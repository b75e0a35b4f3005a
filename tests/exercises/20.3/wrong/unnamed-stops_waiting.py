"""A new tail waits only 20 seconds for the state."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def on_timer(self, name, ctx):
        if self.chain.number and ctx.now() > 20:
            self.has_state = True
        super().on_timer(name, ctx)
