"""One total for each node, with the number of its changes: the later one is kept."""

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
class Sums:
    sums: dict


class Counter(Node):
    def on_start(self, ctx):
        self.sums = {name: [0, 0] for name in (ctx.me, *ctx.peers)}
        ctx.spawn(self.gossip(ctx))

    def on_add(self, message, sender, ctx):
        changes, total = self.sums[ctx.me]
        self.sums[ctx.me] = [changes + 1, total + message.delta]
        ctx.reply(message, AddOk())

    async def gossip(self, ctx):
        while True:
            await ctx.sleep(0.2)
            for peer in ctx.peers:
                ctx.send(peer, Sums(self.sums))

    def on_sums(self, message, sender, ctx):
        self.sums = {name: max(self.sums[name], message.sums[name]) for name in self.sums}

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(total for _, total in self.sums.values())))
