"""The fill carries an expiry time on the origin's clock."""

from labsupport.lessons.l20_replication.contract import CommandResult
from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import LEASE_S, Fetch, Fill


class Origin(reference.Origin):
    def on_fetch(self, message, sender, ctx):
        lease_s = 0.0
        if not self.writers[message.key]:
            lease_s = ctx.now() + LEASE_S
            self.leases.setdefault(message.key, {})[sender] = ctx.now() + self.HONOR_S
        ctx.reply(message, Fill(self.data.get(message.key, ""), lease_s))


class Cache(reference.Cache):
    async def on_command(self, message, sender, ctx):
        key = message.key
        value, expires = self.entries.get(key, (None, None))
        if value is None or ctx.now() >= expires:
            invalidations = self.invalidations[key]
            try:
                fill = await ctx.rpc("origin", Fetch(key), timeout_s=1.0)
            except TimeoutError:
                return
            value = fill.value
            if self.invalidations[key] == invalidations:
                self.entries[key] = (value, fill.lease_s)
        ctx.send(message.client, CommandResult(message.seq, value))
