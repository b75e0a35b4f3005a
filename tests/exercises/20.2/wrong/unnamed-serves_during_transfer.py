"""The primary serves alone until the transfer is acknowledged."""

from labsupport.lessons.l20_replication.contract import apply_command
from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_command(self, message, sender, ctx):
        if self.view.primary == ctx.me and self.index == 0:
            ctx.send(message.client, apply_command(self.data, self.sessions, message))
        elif self.view.primary == ctx.me and message not in self.queue:
            self.queue.append(message)
            if len(self.queue) == 1:
                self.replicate(ctx)
