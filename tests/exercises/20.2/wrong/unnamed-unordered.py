"""Commands are forwarded at once and applied as they arrive."""

from dataclasses import asdict

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Forward


class StoreServer(reference.StoreServer):
    def on_command(self, message, sender, ctx):
        if self.view.primary == ctx.me and message not in self.queue:
            self.queue.append(message)
            if self.view.backup and self.index > 0:
                ctx.send(self.view.backup, Forward(self.view.number, -1, asdict(message)))
            if len(self.queue) == 1:
                self.replicate(ctx)
