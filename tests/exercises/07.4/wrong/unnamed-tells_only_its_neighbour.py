"""Each node tells its own totals to the next one in a circle, and nobody passes on what he has heard."""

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


class Counter(Node):
    def on_start(self, ctx):
        self.up, self.down = {ctx.me: 0}, {ctx.me: 0}
        circle = sorted([ctx.me, *ctx.peers])
        self.next = circle[(circle.index(ctx.me) + 1) % len(circle)]
        ctx.set_timer("tell", 0.2)

    def on_add(self, message, sender, ctx):
        if message.delta > 0:
            self.up[ctx.me] += message.delta
        else:
            self.down[ctx.me] -= message.delta
        ctx.reply(message, AddOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(self.up.values()) - sum(self.down.values())))

    def on_totals(self, message, sender, ctx):
        self.up[sender] = max(message.up, self.up.get(sender, 0))
        self.down[sender] = max(message.down, self.down.get(sender, 0))

    def on_timer(self, name, ctx):
        if self.next != ctx.me:
            ctx.send(self.next, Totals(self.up[ctx.me], self.down[ctx.me]))
        ctx.set_timer("tell", 0.2)
