"""Gets travel through the whole chain."""

from dataclasses import asdict

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Update


class ChainServer(reference.ChainServer):
    def on_command(self, message, sender, ctx):
        if not self.has_state:
            return
        if self.predecessor is None:
            self.apply(Update(self.applied + 1, asdict(message)), ctx)
        elif message.op == "get":
            ctx.send(self.predecessor, message)
