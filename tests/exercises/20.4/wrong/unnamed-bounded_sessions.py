"""The session table keeps 32 clients."""

from tests.lessons import replication_reference as reference


class Origin(reference.Origin):
    async def on_command(self, message, sender, ctx):
        while len(self.sessions) > 32:
            del self.sessions[next(iter(self.sessions))]
        await super().on_command(message, sender, ctx)


Cache = reference.Cache
