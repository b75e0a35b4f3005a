"""No timers: a spawned task repeats each number until on_pong has counted it."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    def on_start(self, ctx):
        self.done = 0
        ctx.spawn(self.insist(1, ctx))

    async def insist(self, number, ctx):
        while self.done < number:
            ctx.send("ponger", Ping(number))
            await ctx.sleep(0.2)

    def on_pong(self, message, sender, ctx):
        if message.number > self.done:
            self.done = message.number
            ctx.note("counted", total=self.done)
            if self.done < 5:
                ctx.spawn(self.insist(self.done + 1, ctx))
