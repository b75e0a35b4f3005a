"""The sessions expire after 20 seconds without a command."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    used_at = 0.0

    def on_command(self, message, sender, ctx):
        if ctx.now() - self.used_at > 20:
            self.sessions.clear()
        self.used_at = ctx.now()
        super().on_command(message, sender, ctx)
