"""Any acknowledgement ends the sender's lease."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Invalidate


class Origin(reference.Origin):
    async def revoke(self, key, holder, expires, ctx):
        """Return when the holder has given up its lease, or the lease has expired."""
        while ctx.now() < expires and holder in self.leases[key]:
            ctx.send(holder, Invalidate(key))
            await ctx.sleep(0.05)

    def on_invalidated(self, message, sender, ctx):
        self.leases.get(message.key, {}).pop(sender, None)


Cache = reference.Cache
