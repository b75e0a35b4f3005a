"""Tells a peer its own two totals only while that peer has not confirmed them; then all is quiet."""

from labsupport import Node, message


@message
class Read:
    key: str = ""


@message
class ReadOk:
    value: object


@message
class Add:
    delta: int


@message
class AddOk:
    pass


@message
class Totals:
    up: int
    down: int


@message
class Confirmed:
    size: int


class Counter(Node):
    def on_start(self, ctx):
        self.up = dict.fromkeys((ctx.me, *ctx.peers), 0)
        self.down = dict(self.up)
        self.confirmed = dict.fromkeys(ctx.peers, 0)

    def on_timer(self, peer, ctx):
        if self.confirmed[peer] < self.up[ctx.me] + self.down[ctx.me]:
            ctx.send(peer, Totals(self.up[ctx.me], self.down[ctx.me]))
            ctx.set_timer(peer, 0.15)

    def on_add(self, message, sender, ctx):
        self.up[ctx.me] += max(message.delta, 0)
        self.down[ctx.me] += max(-message.delta, 0)
        ctx.reply(message, AddOk())
        for peer in ctx.peers:
            self.on_timer(peer, ctx)

    def on_totals(self, message, sender, ctx):
        self.up[sender] = max(self.up[sender], message.up)
        self.down[sender] = max(self.down[sender], message.down)
        ctx.send(sender, Confirmed(self.up[sender] + self.down[sender]))

    def on_confirmed(self, message, sender, ctx):
        self.confirmed[sender] = max(self.confirmed[sender], message.size)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(self.up.values()) - sum(self.down.values())))
