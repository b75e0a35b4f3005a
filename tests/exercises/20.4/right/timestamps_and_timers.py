"""One-way messages carry timestamps, the origin polls, and the cache shortens a long lease by the margin."""

from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import CommandResult, apply_command


@message
class Want:
    command: dict
    asked: float


@message
class Have:
    command: dict
    asked: float
    value: str
    leased: bool


@message
class Recall:
    key: str
    stamp: float


@message
class Recalled:
    key: str
    stamp: float


class Origin(Node):
    def on_start(self, ctx):
        self.store = ctx.load("store", [{}, {}])
        self.started = ctx.now()
        self.granted = {}
        self.waiting = {}

    def on_want(self, message, sender, ctx):
        key = message.command["key"]
        if leased := key not in self.waiting:
            self.granted[key, sender] = ctx.now()
        ctx.send(sender, Have(message.command, message.asked, self.store[0].get(key, ""), leased))

    def on_command(self, message, sender, ctx):
        self.waiting.setdefault(message.key, []).append(message)
        self.on_timer(message.key, ctx)

    def on_recalled(self, message, sender, ctx):
        if self.granted.get((message.key, sender)) == message.stamp:
            del self.granted[message.key, sender]

    def on_timer(self, name, ctx):
        holders = [peer for peer in ctx.peers if self.granted.get((name, peer), self.started - 2) + 2 > ctx.now()]
        if name in self.waiting and (holders or ctx.now() < self.started + 2):
            for holder in holders:
                ctx.send(holder, Recall(name, self.granted[name, holder]))
            ctx.set_timer(name, 0.2)
            return
        for command in self.waiting.pop(name, []):
            result = apply_command(*self.store, command)
            ctx.save(store=self.store)
            ctx.reply(command, result)


class Cache(Node):
    def on_start(self, ctx):
        self.started = ctx.now()
        self.recalled = {}
        self.fills = {}

    def on_command(self, message, sender, ctx):
        fill = self.fills.get(message.key)
        if fill and fill.asked > max(self.recalled.get(message.key, self.started), ctx.now() - 1.8):
            ctx.reply(message, CommandResult(message.seq, fill.value))
        else:
            ctx.send("origin", Want(asdict(message), ctx.now()))

    def on_have(self, message, sender, ctx):
        if message.leased:
            self.fills[message.command["key"]] = message
        ctx.send(message.command["client"], CommandResult(message.command["seq"], message.value))

    def on_recall(self, message, sender, ctx):
        self.recalled[message.key] = ctx.now()
        ctx.send(sender, Recalled(message.key, message.stamp))
