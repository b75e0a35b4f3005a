"""Each Add gets an id; nodes tell each other all the Adds that they know, again and again."""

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
        self.adds[f"{ctx.me}/{self.count}"] = message.delta
        ctx.reply(message, AddOk())

    def on_adds(self, message, sender, ctx):
        self.adds.update(message.adds)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(self.adds.values())))
