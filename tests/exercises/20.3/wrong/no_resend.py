"""Updates are sent only once."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import ChainState


class ChainServer(reference.ChainServer):
    def on_timer(self, name, ctx):
        if self.successor is not None and self.successor == self.chain.joining:
            ctx.send(self.successor, ChainState(self.applied, self.data, self.sessions))
        ctx.set_timer("resend", 0.1)
