"""The wait doubles with every try."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    def on_start(self, ctx):
        self.number, self.wait_s = 1, 0.2
        self.ping(ctx)

    def ping(self, ctx):
        ctx.send("ponger", Ping(self.number))
        ctx.set_timer("again", self.wait_s)

    def on_timer(self, name, ctx):
        self.wait_s *= 2
        self.ping(ctx)

    def on_pong(self, message, sender, ctx):
        if message.number == self.number:
            ctx.note("counted", total=self.number)
            self.number, self.wait_s = self.number + 1, 0.2
            if self.number <= 5:
                self.ping(ctx)
            else:
                ctx.cancel_timer("again")
