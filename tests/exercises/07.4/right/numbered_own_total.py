"""Each node tells only its own sum, with a number that grows; the one with the higher number is kept."""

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
class Total:
    number: int
    total: int


class Counter(Node):
    def on_start(self, ctx):
        self.known = {node: (0, 0) for node in (ctx.me, *ctx.peers)}
        ctx.spawn(self.tell(ctx))

    async def tell(self, ctx):
        while True:
            await ctx.sleep(0.2)
            for peer in ctx.peers:
                ctx.send(peer, Total(*self.known[ctx.me]))

    def on_add(self, message, sender, ctx):
        number, total = self.known[ctx.me]
        self.known[ctx.me] = (number + 1, total + message.delta)
        ctx.reply(message, AddOk())

    def on_total(self, message, sender, ctx):
        if message.number > self.known[sender][0]:
            self.known[sender] = (message.number, message.total)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(total for _, total in self.known.values())))
