"""The old requests at the bottom of the stack get no response.

This answer is model-written from the notebook alone.
"""

from labsupport import Node
from labsupport.lessons.l16_overload.prices import PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.stack = []
        self.busy = False

    async def on_get_price(self, message, sender, ctx):
        self.stack.append(message)
        if not self.busy:
            self.busy = True
            ctx.spawn(self.work(ctx))

    async def work(self, ctx):
        while self.stack:
            message = self.stack.pop()
            ctx.reply(message, await ctx.rpc("db", PriceQuery(message.item), timeout_s=60))
        self.busy = False
