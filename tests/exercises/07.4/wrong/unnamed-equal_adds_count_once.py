"""Takes an Add for a copy if the same client has added as much before."""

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
        self.up, self.down = {ctx.me: 0}, {ctx.me: 0}
        self.done = set()
        ctx.set_timer("tell", 0.2)

    def on_add(self, message, sender, ctx):
        if (sender, message.delta) not in self.done:
            self.done.add((sender, message.delta))
            if message.delta > 0:
                self.up[ctx.me] += message.delta
            else:
                self.down[ctx.me] -= message.delta
        ctx.reply(message, AddOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(self.up.values()) - sum(self.down.values())))

    def on_totals(self, message, sender, ctx):
        for mine, theirs in (self.up, message.up), (self.down, message.down):
            for node, total in theirs.items():
                mine[node] = max(total, mine.get(node, 0))

    def on_timer(self, name, ctx):
        for peer in ctx.peers:
            ctx.send(peer, Totals(dict(self.up), dict(self.down)))
        ctx.set_timer("tell", 0.2)
