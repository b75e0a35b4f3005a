"""A timer for each number: that of the number before asks for the new one early, once."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    def on_start(self, ctx):
        self.number = 1
        self.ask(ctx)

    def ask(self, ctx):
        ctx.send("ponger", Ping(self.number))
        ctx.set_timer(f"again {self.number}", 0.2)

    def on_timer(self, name, ctx):
        if self.number <= 5:
            self.ask(ctx)

    def on_pong(self, message, sender, ctx):
        if message.number == self.number:
            ctx.note("counted", total=self.number)
            self.number += 1
            if self.number <= 5:
                self.ask(ctx)
