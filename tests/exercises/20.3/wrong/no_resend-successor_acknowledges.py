"""An update is forgotten once the successor has it."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import TailAck


class ChainServer(reference.ChainServer):
    def on_update(self, message, sender, ctx):
        if sender != self.predecessor or not self.has_state:
            return
        if message.index == self.applied + 1:
            self.apply(message, ctx)
        committed = self.applied
        if message.index <= committed:
            ctx.send(sender, TailAck(committed))
