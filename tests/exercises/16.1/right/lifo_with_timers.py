"""One worker serves the newest request, and each request rejects itself after 0.7 seconds.

This answer is model-written from the notebook alone.
"""

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.stack = []
        self.busy = False

    async def on_get_price(self, message, sender, ctx):
        self.stack.append(message)
        if not self.busy:
            self.busy = True
            ctx.spawn(self.work(ctx))
        await ctx.sleep(0.7)
        if message in self.stack:
            self.stack.remove(message)
            ctx.reply(message, Error(UNAVAILABLE, "overloaded"))

    async def work(self, ctx):
        while self.stack:
            message = self.stack.pop()
            ctx.reply(message, await ctx.rpc("db", PriceQuery(message.item), timeout_s=60))
        self.busy = False
