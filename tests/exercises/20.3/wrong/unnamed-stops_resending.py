"""A server gives up its sent list after 20 seconds."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    idle_at = 0.0

    def on_timer(self, name, ctx):
        if not self.sent:
            self.idle_at = ctx.now()
        elif ctx.now() - self.idle_at > 20:
            self.sent = []
        super().on_timer(name, ctx)
