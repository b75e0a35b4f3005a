"""Notes the total only when all five are counted."""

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
        if name == f"again {self.number}":
            self.ask(ctx)

    def on_pong(self, message, sender, ctx):
        if message.number == self.number:
            self.number += 1
            if self.number <= 5:
                self.ask(ctx)
            else:
                ctx.note("counted", total=5)
