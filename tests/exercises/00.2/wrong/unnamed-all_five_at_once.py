"""Pings all open numbers together. Breaks "one after the other"."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    def on_start(self, ctx):
        self.open = [1, 2, 3, 4, 5]
        self.on_timer("again", ctx)

    def on_timer(self, name, ctx):
        for number in self.open:
            ctx.send("ponger", Ping(number))
        if self.open:
            ctx.set_timer("again", 0.2)

    def on_pong(self, message, sender, ctx):
        if message.number in self.open:
            self.open.remove(message.number)
            ctx.note("counted", total=5 - len(self.open))
