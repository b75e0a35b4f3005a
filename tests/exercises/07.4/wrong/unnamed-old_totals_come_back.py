"""What others say of a node's own total replaces it, though it is older."""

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
    up: dict
    down: dict


class Counter(Node):
    def on_start(self, ctx):
        self.up, self.down = {}, {}
        ctx.set_timer("tell", 0.1)

    def on_add(self, message, sender, ctx):
        side = self.up if message.delta > 0 else self.down
        side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)
        ctx.reply(message, AddOk())

    def on_timer(self, name, ctx):
        for peer in ctx.peers:
            ctx.send(peer, Totals(dict(self.up), dict(self.down)))
        ctx.set_timer("tell", 0.1)

    def on_totals(self, message, sender, ctx):
        self.up.update(message.up)
        self.down.update(message.down)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(self.up.values()) - sum(self.down.values())))
