"""The primary answers gets on its own."""

from labsupport.lessons.l20_replication.contract import CommandResult
from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_command(self, message, sender, ctx):
        if self.view.primary == ctx.me and message.op == "get":
            ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))
        elif self.view.primary == ctx.me and message not in self.queue:
            self.queue.append(message)
            if len(self.queue) == 1:
                self.replicate(ctx)
