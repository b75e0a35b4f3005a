"""A steady beat of 0.2 s sends the head of a to-do list; a pong only strikes it off, and the next beat goes on."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    def on_start(self, ctx):
        self.todo = [1, 2, 3, 4, 5]
        self.on_timer("beat", ctx)

    def on_timer(self, name, ctx):
        if self.todo:
            ctx.send("ponger", Ping(self.todo[0]))
            ctx.set_timer("beat", 0.2)

    def on_pong(self, message, sender, ctx):
        if self.todo[:1] == [message.number]:
            del self.todo[0]
            ctx.note("counted", total=5 - len(self.todo))
