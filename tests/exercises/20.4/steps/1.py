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
        self.holders = {}

    def on_fetch(self, message, sender, ctx):
        self.holders.setdefault(message.key, []).append(sender)
        ctx.reply(message, Fill(self.data.get(message.key, ""), LEASE_S))

    async def on_command(self, message, sender, ctx):
        for holder in self.holders.pop(message.key, []):
            await ctx.rpc(holder, Invalidate(message.key), timeout_s=1.0)
        ctx.send(message.client, apply_command(self.data, self.sessions, message))


class Cache(Node):
    """Answer gets from memory while a lease allows it."""

    def on_start(self, ctx):
        self.entries = {}

    async def on_command(self, message, sender, ctx):
        if message.key not in self.entries:
            fill = await ctx.rpc("origin", Fetch(message.key), timeout_s=1.0)
            self.entries[message.key] = fill.value
        ctx.send(message.client, CommandResult(message.seq, self.entries[message.key]))

    def on_invalidate(self, message, sender, ctx):
        self.entries.pop(message.key, None)
        ctx.reply(message, Invalidated(message.key))
