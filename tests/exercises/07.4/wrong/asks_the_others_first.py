"""A read asks all others first, and does not answer "at once, also when it is alone"."""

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
class Own:
    pass


@message
class OwnOk:
    total: int


class Counter(Node):
    def on_start(self, ctx):
        self.total = 0

    def on_add(self, message, sender, ctx):
        self.total += message.delta
        ctx.reply(message, AddOk())

    def on_own(self, message, sender, ctx):
        ctx.reply(message, OwnOk(self.total))

    async def on_read(self, message, sender, ctx):
        value = self.total
        for peer in ctx.peers:
            while True:
                try:
                    value += (await ctx.rpc(peer, Own(), 0.1)).total
                    break
                except TimeoutError:
                    pass
        ctx.reply(message, ReadOk(value))
