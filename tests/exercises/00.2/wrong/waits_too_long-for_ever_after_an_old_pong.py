"""Any pong stops the timer, also an old one."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    def on_start(self, ctx):
        self.total = 0
        self.ask(ctx)

    def ask(self, ctx):
        ctx.send("ponger", Ping(self.total + 1))
        ctx.set_timer("again", 0.2)

    def on_timer(self, name, ctx):
        self.ask(ctx)

    def on_pong(self, message, sender, ctx):
        ctx.cancel_timer("again")
        if self.total == 5 or message.number != self.total + 1:
            return
        self.total += 1
        ctx.note("counted", total=self.total)
        if self.total < 5:
            self.ask(ctx)
