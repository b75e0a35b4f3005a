"""Fetches extend a lease while an append waits for it."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import LEASE_S, Fill, Invalidate


class Origin(reference.Origin):
    def on_fetch(self, message, sender, ctx):
        lease_s = 0.0
        if not self.writers[message.key] or sender in self.leases.get(message.key, {}):
            lease_s = LEASE_S
            self.leases.setdefault(message.key, {})[sender] = ctx.now() + self.HONOR_S
        ctx.reply(message, Fill(self.data.get(message.key, ""), lease_s))

    async def revoke(self, key, holder, expires, ctx):
        """Return when the holder has given up its lease, or the lease has expired."""
        while ctx.now() < self.leases[key].get(holder, 0):
            try:
                await ctx.rpc(holder, Invalidate(key), timeout_s=0.1)
                return
            except TimeoutError:
                continue


Cache = reference.Cache
