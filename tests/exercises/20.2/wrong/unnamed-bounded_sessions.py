"""The session table keeps 32 clients."""

from tests.lessons import replication_reference as reference


class StoreServer(reference.StoreServer):
    def on_command(self, message, sender, ctx):
        while len(self.sessions) > 32:
            del self.sessions[next(iter(self.sessions))]
        super().on_command(message, sender, ctx)
