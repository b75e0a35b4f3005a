"""A second fetch clears the record of an invalidation."""

from labsupport.lessons.l20_replication.contract import CommandResult
from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Fetch

Origin = reference.Origin


class Cache(reference.Cache):
    async def on_command(self, message, sender, ctx):
        key = message.key
        value, expires = self.entries.get(key, (None, None))
        if value is None or ctx.now() >= expires:
            requested_at = ctx.now()
            self.invalidations[key] = 0
            try:
                fill = await ctx.rpc("origin", Fetch(key), timeout_s=1.0)
            except TimeoutError:
                return
            value = fill.value
            if self.invalidations[key] == 0:
                self.entries[key] = (value, requested_at + fill.lease_s)
        ctx.send(message.client, CommandResult(message.seq, value))
