"""Invalidate with plain messages on a timer, and match acknowledgements by the expiry of the
lease.
"""

from collections import Counter

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import CommandResult, apply_command

LEASE_S = 1.0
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
    expiry: float


@message
class Invalidated:
    key: str
    expiry: float


class Origin(Node):
    def on_start(self, ctx):
        self.data = ctx.load("data", {})
        self.sessions = ctx.load("sessions", {})
        self.leases = {}
        self.waiting = []
        self.writers = Counter()
        self.grace_end = ctx.now() + ORIGIN_LEASE_S

    def on_fetch(self, message, sender, ctx):
        term = 0.0 if self.writers[message.key] else LEASE_S
        if term:
            self.leases.setdefault(message.key, {})[sender] = ctx.now() + ORIGIN_LEASE_S
        ctx.reply(message, Fill(self.data.get(message.key, ""), term))

    def on_command(self, message, sender, ctx):
        if message not in self.waiting:
            self.waiting.append(message)
            self.writers[message.key] += 1
        self.on_timer("flush", ctx)

    def on_timer(self, name, ctx):
        for command in list(self.waiting):
            leases = self.leases.get(command.key, {})
            holders = [holder for holder in leases if ctx.now() < leases[holder]]
            for holder in holders:
                ctx.send(holder, Invalidate(command.key, leases[holder]))
            if not holders and ctx.now() >= self.grace_end:
                result = apply_command(self.data, self.sessions, command)
                ctx.save(data=self.data, sessions=self.sessions)
                self.waiting.remove(command)
                self.writers[command.key] -= 1
                ctx.send(command.client, result)
        if self.waiting:
            ctx.set_timer("flush", 0.05)

    def on_invalidated(self, message, sender, ctx):
        leases = self.leases.get(message.key, {})
        if leases.get(sender) == message.expiry:
            del leases[sender]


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
        ctx.send(sender, Invalidated(message.key, message.expiry))
