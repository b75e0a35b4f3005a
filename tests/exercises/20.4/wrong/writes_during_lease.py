"""The origin gives up after one invalidation."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Invalidate


class Origin(reference.Origin):
    async def revoke(self, key, holder, expires, ctx):
        """Return when the holder has given up its lease, or the lease has expired."""
        while ctx.now() < expires:
            try:
                await ctx.rpc(holder, Invalidate(key), timeout_s=0.1)
                return
            except TimeoutError:
                return


Cache = reference.Cache
