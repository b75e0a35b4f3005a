"""Updates are applied as they arrive."""

from labsupport.lessons.l20_replication.contract import apply_command
from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import TailAck


class ChainServer(reference.ChainServer):
    def apply(self, update, ctx):
        self.applied = max(self.applied, update.index)
        result = apply_command(self.data, self.sessions, update.command)
        if self.successor is None:
            ctx.send(update.command["client"], result)
        else:
            self.sent.append(update)
            ctx.send(self.successor, update)

    def on_update(self, message, sender, ctx):
        if sender != self.predecessor or not self.has_state:
            return
        if message not in self.sent:
            self.apply(message, ctx)
        committed = self.applied - len(self.sent)
        if message.index <= committed:
            ctx.send(sender, TailAck(committed))
