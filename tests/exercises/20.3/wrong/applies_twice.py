"""The session table is not used."""

from labsupport.lessons.l20_replication.contract import apply_command
from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def apply(self, update, ctx):
        self.applied = update.index
        result = apply_command(self.data, {}, update.command)
        if self.successor is None:
            ctx.send(update.command["client"], result)
        else:
            self.sent.append(update)
            ctx.send(self.successor, update)
