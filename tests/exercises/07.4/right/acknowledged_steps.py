"""Sends each increment with a number until it is acknowledged; receivers remember which they have counted."""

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
class Step:
    number: int
    delta: int


@message
class Got:
    number: int


class Counter(Node):
    def on_start(self, ctx):
        self.total = self.count = 0
        self.seen = set()
        self.waiting = {}
        ctx.set_timer("again", 0.2)

    def on_add(self, message, sender, ctx):
        self.total += message.delta
        self.count += 1
        for peer in ctx.peers:
            self.waiting[peer, self.count] = message.delta
            ctx.send(peer, Step(self.count, message.delta))
        ctx.reply(message, AddOk())

    def on_timer(self, name, ctx):
        for (peer, number), delta in self.waiting.items():
            ctx.send(peer, Step(number, delta))
        ctx.set_timer("again", 0.2)

    def on_step(self, message, sender, ctx):
        if (sender, message.number) not in self.seen:
            self.seen.add((sender, message.number))
            self.total += message.delta
        ctx.send(sender, Got(message.number))

    def on_got(self, message, sender, ctx):
        self.waiting.pop((sender, message.number), None)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.total))
