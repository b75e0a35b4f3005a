"""Every server answers gets."""

from dataclasses import asdict

from labsupport.lessons.l20_replication.contract import CommandResult
from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Update


class ChainServer(reference.ChainServer):
    def on_command(self, message, sender, ctx):
        if not self.has_state:
            return
        if message.op == "append" and self.predecessor is None:
            self.apply(Update(self.applied + 1, asdict(message)), ctx)
        elif message.op == "get":
            ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))
