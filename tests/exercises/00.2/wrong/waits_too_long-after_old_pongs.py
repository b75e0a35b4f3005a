"""Any pong starts the wait anew, also an old one."""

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
        self.on_timer("again", ctx)

    def on_timer(self, name, ctx):
        if self.number <= 5:
            ctx.send("ponger", Ping(self.number))
            ctx.set_timer("again", 0.2)

    def on_pong(self, message, sender, ctx):
        if self.number <= 5:
            ctx.set_timer("again", 0.2)
        if message.number == self.number:
            ctx.note("counted", total=self.number)
            self.number += 1
            if self.number <= 5:
                ctx.send("ponger", Ping(self.number))
