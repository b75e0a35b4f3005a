"""Each number has its own timer, which does nothing once that number is in the set of answered ones."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    def on_start(self, ctx):
        self.answered = set()
        self.ask(1, ctx)

    def ask(self, number, ctx):
        if number <= 5 and number not in self.answered:
            ctx.send("ponger", Ping(number))
            ctx.set_timer(str(number), 0.2)

    def on_timer(self, name, ctx):
        self.ask(int(name), ctx)

    def on_pong(self, message, sender, ctx):
        if message.number not in self.answered:
            self.answered.add(message.number)
            ctx.note("counted", total=len(self.answered))
            self.ask(message.number + 1, ctx)
