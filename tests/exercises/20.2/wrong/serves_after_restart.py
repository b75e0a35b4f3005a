"""A view applies to any incarnation."""

from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_view(self, message, sender, ctx):
        if message.number > self.view.number:
            self.view = message
            self.reset()
            self.replicate(ctx)
