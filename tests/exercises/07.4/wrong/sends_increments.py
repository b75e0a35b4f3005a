"""Each node tells the others how much more there is."""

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
    delta: int


class Counter(Node):
    def on_start(self, ctx):
        self.total = 0

    def on_add(self, message, sender, ctx):
        self.total += message.delta
        for peer in ctx.peers:
            ctx.send(peer, More(message.delta))
        ctx.reply(message, AddOk())

    def on_more(self, message, sender, ctx):
        self.total += message.delta

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.total))
