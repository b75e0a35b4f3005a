"""One loop looks every 20 ms whether the pong has come or the next ping is due."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    async def on_start(self, ctx):
        self.heard = set()
        for number in range(1, 6):
            due = ctx.now()
            while number not in self.heard:
                if ctx.now() >= due:
                    ctx.send("ponger", Ping(number))
                    due = ctx.now() + 0.195
                await ctx.sleep(0.02)
            ctx.note("counted", total=number)

    def on_pong(self, message, sender, ctx):
        self.heard.add(message.number)
