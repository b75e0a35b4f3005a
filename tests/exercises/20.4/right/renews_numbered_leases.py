"""The origin numbers and saves its leases, and a cache renews a lease before it expires."""

import math
from collections import defaultdict
from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import CommandResult, apply_command

LEASE_S = 2.0


@message
class Want:
    key: str
    sent: float
    command: dict


@message
class Grant:
    key: str
    sent: float
    command: dict
    value: str
    version: int
    leased: bool


@message
class Recall:
    key: str
    version: int


@message
class Returned:
    key: str
    version: int


class Origin(Node):
    def on_start(self, ctx):
        self.data, self.sessions = ctx.load("store", [{}, {}])
        self.leases, self.version = ctx.load("leases", {}), ctx.load("version", 0)
        self.writes = {}

    def on_want(self, m, sender, ctx):
        leased = m.key not in self.writes
        if leased:
            self.version += 1
            self.leases.setdefault(m.key, {})[sender] = [self.version, ctx.now() + LEASE_S * 1.11]
            ctx.save(leases=self.leases, version=self.version)
        ctx.send(sender, Grant(m.key, m.sent, m.command, self.data.get(m.key, ""), self.version, leased))

    def on_command(self, m, sender, ctx):
        self.writes.setdefault(m.key, []).append(m)
        self.on_timer(m.key, ctx)

    def on_timer(self, key, ctx):
        self.leases[key] = {name: lease for name, lease in self.leases.get(key, {}).items() if lease[1] > ctx.now()}
        if key in self.writes and self.leases[key]:
            for name, (version, _) in self.leases[key].items():
                ctx.send(name, Recall(key, version))
            return ctx.set_timer(key, 0.1)
        for command in self.writes.pop(key, []):
            result = apply_command(self.data, self.sessions, command)
            ctx.save(store=[self.data, self.sessions])
            ctx.send(command.client, result)

    def on_returned(self, m, sender, ctx):
        holders = self.leases.get(m.key, {})
        if sender in holders and holders[sender][0] <= m.version:
            del holders[sender]
            if not holders:
                self.on_timer(m.key, ctx)


class Cache(Node):
    def on_start(self, ctx):
        self.entries, self.fence, self.born = {}, defaultdict(int), ctx.now()

    def on_command(self, m, sender, ctx):
        value, until = self.entries.get(m.key, (None, -math.inf))
        if ctx.now() >= until:
            return ctx.send("origin", Want(m.key, ctx.now(), asdict(m)))
        ctx.send(m.client, CommandResult(m.seq, value))
        if until - ctx.now() < LEASE_S / 4:
            ctx.send("origin", Want(m.key, ctx.now(), {}))

    def on_grant(self, m, sender, ctx):
        if m.leased and m.sent > self.born and m.version > self.fence[m.key]:
            self.entries[m.key] = (m.value, m.sent + LEASE_S)
        if m.command:
            ctx.send(m.command["client"], CommandResult(m.command["seq"], m.value))

    def on_recall(self, m, sender, ctx):
        self.entries.pop(m.key, None)
        self.fence[m.key] = max(self.fence[m.key], m.version)
        ctx.send(sender, Returned(m.key, m.version))
