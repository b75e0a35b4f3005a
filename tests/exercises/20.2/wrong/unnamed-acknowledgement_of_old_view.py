"""An acknowledgement's view is not compared."""

from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_backup_ack(self, message, sender, ctx):
        if self.view.primary == ctx.me and message.index == self.index and (self.queue or self.index == 0):
            self.finish_step(ctx)
