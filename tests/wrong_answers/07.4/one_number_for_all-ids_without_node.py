"""Numbers the Adds without the node's name: Adds of different nodes overwrite each other."""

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
class Adds:
    adds: dict


class Counter(Node):
    def on_start(self, ctx):
        self.adds = {}
        self.count = 0
        ctx.set_timer("tell", 0.25)

    def on_timer(self, name, ctx):
        for peer in ctx.peers:
            ctx.send(peer, Adds(dict(self.adds)))
        ctx.set_timer("tell", 0.25)

    def on_add(self, message, sender, ctx):
        self.count += 1
        self.adds[str(self.count)] = message.delta
        ctx.reply(message, AddOk())

    def on_adds(self, message, sender, ctx):
        self.adds.update(message.adds)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(self.adds.values())))
