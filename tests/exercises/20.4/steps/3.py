from collections import Counter

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import CommandResult, apply_command

LEASE_S = 1.0


@message
class Fetch:
    key: str


@message
class Fill:
    value: str
    lease_s: float  # With 0, the value answers one get and must not be cached.


@message
class Invalidate:
    key: str


@message
class Invalidated:
    key: str


class Origin(Node):
    """Store the data, grant leases, and apply an append once no cache can serve the old value."""

    def on_start(self, ctx):
        self.data = {}
        self.sessions = {}
        self.leases = {}  # For each key, this maps the holders to their expiry times.
        self.writers = Counter()

    def on_fetch(self, message, sender, ctx):
        lease_s = 0.0
        if not self.writers[message.key]:
            lease_s = LEASE_S
            self.leases.setdefault(message.key, {})[sender] = ctx.now() + LEASE_S
        ctx.reply(message, Fill(self.data.get(message.key, ""), lease_s))

    async def on_command(self, message, sender, ctx):
        if message.op != "append":
            return
        self.writers[message.key] += 1
        holders = self.leases.get(message.key, {})
        for holder, expires in list(holders.items()):
            await self.revoke(message.key, holder, expires, ctx)
            holders.pop(holder, None)
        result = apply_command(self.data, self.sessions, message)
        self.writers[message.key] -= 1
        ctx.send(message.client, result)

    async def revoke(self, key, holder, expires, ctx):
        """Return when the holder has given up its lease, or the lease has expired."""
        while ctx.now() < expires:
            try:
                await ctx.rpc(holder, Invalidate(key), timeout_s=0.1)
                return
            except TimeoutError:
                continue


class Cache(Node):
    """Answer gets from memory while a lease allows it."""

    def on_start(self, ctx):
        self.entries = {}
        self.invalidations = Counter()

    async def on_command(self, message, sender, ctx):
        if message.op != "get":
            return
        key = message.key
        value, expires = self.entries.get(key, (None, None))
        if value is None or ctx.now() >= expires:
            requested_at = ctx.now()
            invalidations = self.invalidations[key]
            try:
                fill = await ctx.rpc("origin", Fetch(key), timeout_s=1.0)
            except TimeoutError:
                return  # The client will retry.
            value = fill.value
            if self.invalidations[key] == invalidations:
                self.entries[key] = (value, requested_at + fill.lease_s)
        ctx.send(message.client, CommandResult(message.seq, value))

    def on_invalidate(self, message, sender, ctx):
        self.invalidations[message.key] += 1
        self.entries.pop(message.key, None)
        ctx.reply(message, Invalidated(message.key))
