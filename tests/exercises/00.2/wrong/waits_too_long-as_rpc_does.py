"""A request waits for a second if nobody says how long."""

from labsupport import Node, message


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Pinger(Node):
    async def on_start(self, ctx):
        for number in range(1, 6):
            while True:
                try:
                    await ctx.rpc("ponger", Ping(number))
                    break
                except TimeoutError:
                    pass
            ctx.note("counted", total=number)
