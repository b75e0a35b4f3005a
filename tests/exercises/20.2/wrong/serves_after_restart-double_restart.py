"""A server refuses only the roles of its previous incarnation."""

from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_view(self, message, sender, ctx):
        if message.incarnations.get(ctx.me) != self.incarnation - 1 and message.number > self.view.number:
            self.view = message
            self.reset()
            self.replicate(ctx)
