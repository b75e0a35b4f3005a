"""Remembers the number that it waits for; one timer is set anew with each ping and cancelled at the end."""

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
        self.total = 0
        self.ping(ctx)

    def ping(self, ctx):
        ctx.send("ponger", Ping(self.number))
        ctx.set_timer("again", 0.2)

    def on_timer(self, name, ctx):
        self.ping(ctx)

    def on_pong(self, message, sender, ctx):
        if message.number != self.number:
            return
        self.total += 1
        ctx.note("counted", total=self.total)
        self.number += 1
        if self.number <= 5:
            self.ping(ctx)
        else:
            ctx.cancel_timer("again")
