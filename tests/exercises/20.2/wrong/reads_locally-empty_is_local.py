"""The primary answers a get of an empty key on its own."""

from labsupport.lessons.l20_replication.contract import CommandResult
from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_command(self, message, sender, ctx):
        if self.view.primary == ctx.me and message.op == "get" and not self.data.get(message.key):
            ctx.send(message.client, CommandResult(message.seq, ""))
        else:
            super().on_command(message, sender, ctx)
