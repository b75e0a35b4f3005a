"""What is new gets a number, and whoever has had a higher one ignores it: messages may overtake each other."""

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
class More:
    number: int
    delta: int


@message
class MoreOk:
    pass


class Counter(Node):
    def on_start(self, ctx):
        self.total = self.number = 0
        self.last = {}

    def on_add(self, message, sender, ctx):
        self.total += message.delta
        self.number += 1
        for peer in ctx.peers:
            ctx.spawn(self.tell(peer, More(self.number, message.delta), ctx))
        ctx.reply(message, AddOk())

    async def tell(self, peer, more, ctx):
        while True:
            try:
                await ctx.rpc(peer, more, timeout_s=0.5)
                return
            except TimeoutError:
                pass

    def on_more(self, message, sender, ctx):
        if message.number > self.last.get(sender, 0):
            self.last[sender] = message.number
            self.total += message.delta
        ctx.reply(message, MoreOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.total))
