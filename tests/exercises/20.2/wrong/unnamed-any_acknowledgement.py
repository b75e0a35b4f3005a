"""Any acknowledgement of the view completes the current step."""

from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_backup_ack(self, message, sender, ctx):
        if message.view == self.view.number and (self.queue or self.index == 0):
            self.finish_step(ctx)
