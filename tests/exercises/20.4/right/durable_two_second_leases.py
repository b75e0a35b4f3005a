"""Save long leases instead of waiting after a restart."""

from collections import Counter

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import CommandResult, apply_command

LEASE_S = 2.0
ORIGIN_LEASE_S = LEASE_S * 1.11


@message
class Fetch:
    key: str


@message
class Fill:
    value: str
    lease_s: float


@message
class Invalidate:
    key: str


@message
class Invalidated:
    key: str


class Origin(Node):
    def on_start(self, ctx):
        self.data = ctx.load("data", {})
        self.sessions = ctx.load("sessions", {})
        self.leases = ctx.load("leases", {})
        self.writers = Counter()

    def on_fetch(self, message, sender, ctx):
        term = 0.0 if self.writers[message.key] else LEASE_S
        if term:
            self.leases.setdefault(message.key, {})[sender] = ctx.now() + ORIGIN_LEASE_S
            ctx.save(leases=self.leases)
        ctx.reply(message, Fill(self.data.get(message.key, ""), term))

    async def on_command(self, message, sender, ctx):
        self.writers[message.key] += 1
        holders = self.leases.get(message.key, {})
        for holder in list(holders):
            while holder in holders and ctx.now() < holders[holder]:
                try:
                    await ctx.rpc(holder, Invalidate(message.key), timeout_s=0.1)
                    holders.pop(holder, None)
                except TimeoutError:
                    pass
        result = apply_command(self.data, self.sessions, message)
        ctx.save(data=self.data, sessions=self.sessions)
        self.writers[message.key] -= 1
        ctx.send(message.client, result)


class Cache(Node):
    def on_start(self, ctx):
        self.entries = {}
        self.epochs = Counter()

    async def on_command(self, message, sender, ctx):
        key = message.key
        if key in self.entries and ctx.now() < self.entries[key][1]:
            ctx.send(message.client, CommandResult(message.seq, self.entries[key][0]))
            return
        epoch = self.epochs[key]
        start = ctx.now()
        try:
            fill = await ctx.rpc("origin", Fetch(key), timeout_s=1.0)
        except TimeoutError:
            return
        if epoch == self.epochs[key]:
            self.entries[key] = (fill.value, start + fill.lease_s)
        ctx.send(message.client, CommandResult(message.seq, fill.value))

    def on_invalidate(self, message, sender, ctx):
        self.epochs[message.key] += 1
        self.entries.pop(message.key, None)
        ctx.reply(message, Invalidated(message.key))
