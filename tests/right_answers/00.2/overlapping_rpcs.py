"""Starts a patient rpc every 0.2 s; the first of them that is answered counts the number."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    async def on_start(self, ctx):
        self.counted = set()
        for number in range(1, 6):
            while number not in self.counted:
                ctx.spawn(self.attempt(number, ctx))
                await ctx.sleep(0.2)

    async def attempt(self, number, ctx):
        try:
            pong = await ctx.rpc("ponger", Ping(number), timeout_s=5)
        except TimeoutError:
            return
        self.on_pong(pong, "ponger", ctx)

    def on_pong(self, message, sender, ctx):
        if message.number not in self.counted:
            self.counted.add(message.number)
            ctx.note("counted", total=len(self.counted))
