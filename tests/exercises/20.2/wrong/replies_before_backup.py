"""The primary replies first and replicates afterward."""

from labsupport.lessons.l20_replication.contract import apply_command
from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_command(self, message, sender, ctx):
        if self.view.primary == ctx.me and message not in self.queue:
            self.queue.append(message)
            ctx.send(message.client, apply_command(self.data, self.sessions, message))
            if len(self.queue) == 1:
                self.replicate(ctx)
