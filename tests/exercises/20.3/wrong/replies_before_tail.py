"""Every server answers an append."""

from labsupport.lessons.l20_replication.contract import apply_command
from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def apply(self, update, ctx):
        self.applied = update.index
        result = apply_command(self.data, self.sessions, update.command)
        if self.successor is None:
            ctx.send(update.command["client"], result)
        else:
            self.sent.append(update)
            ctx.send(update.command["client"], result)
            ctx.send(self.successor, update)
