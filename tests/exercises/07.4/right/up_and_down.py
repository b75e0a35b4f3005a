"""Two growing totals for each node, told to all five times a second; the greater one is kept."""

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
        ctx.set_timer("tell", 0.2)

    def tell(self, ctx):
        for peer in ctx.peers:
            ctx.send(peer, Totals(dict(self.up), dict(self.down)))

    def on_timer(self, name, ctx):
        self.tell(ctx)
        ctx.set_timer("tell", 0.2)

    def on_add(self, message, sender, ctx):
        side = self.up if message.delta >= 0 else self.down
        side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)
        ctx.reply(message, AddOk())

    def on_totals(self, message, sender, ctx):
        for mine, theirs in ((self.up, message.up), (self.down, message.down)):
            for node, total in theirs.items():
                mine[node] = max(mine.get(node, 0), total)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(self.up.values()) - sum(self.down.values())))
