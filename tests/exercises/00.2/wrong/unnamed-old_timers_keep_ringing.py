"""The timers of earlier numbers go on, and send the present number as well."""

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
        self.begin(ctx)

    def begin(self, ctx):
        ctx.send("ponger", Ping(self.number))
        ctx.set_timer(f"again {self.number}", 0.2)

    def on_timer(self, name, ctx):
        if self.number <= 5:
            ctx.send("ponger", Ping(self.number))
            ctx.set_timer(name, 0.2)

    def on_pong(self, message, sender, ctx):
        if message.number == self.number:
            ctx.note("counted", total=self.number)
            self.number += 1
            if self.number <= 5:
                self.begin(ctx)
