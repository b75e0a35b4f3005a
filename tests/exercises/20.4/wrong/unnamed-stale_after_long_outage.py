"""The cache serves an entry that expired more than 20 seconds ago."""

from labsupport.lessons.l20_replication.contract import CommandResult
from tests.lessons import replication_reference as reference


class Cache(reference.Cache):
    async def on_command(self, message, sender, ctx):
        await super().on_command(message, sender, ctx)
        value, expires = self.entries.get(message.key, ("", ctx.now()))
        if ctx.now() - expires > 20:
            ctx.send(message.client, CommandResult(message.seq, value))


Origin = reference.Origin
