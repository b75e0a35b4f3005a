"""A polling worker lowers its limit on the queueing delay when the queue has not been empty for a while.

This answer is model-written from the notebook alone.
"""

from collections import deque

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.queue = deque()
        self.last_empty = 0.0
        ctx.spawn(self.work(ctx))

    def on_get_price(self, message, sender, ctx):
        if not self.queue:
            self.last_empty = ctx.now()
        self.queue.append((ctx.now(), message))

    async def work(self, ctx):
        while True:
            if not self.queue:
                await ctx.sleep(0.005)
                continue
            standing = ctx.now() - self.last_empty > 0.7
            arrived, message = self.queue.popleft()
            if ctx.now() - arrived > (0.2 if standing else 0.7):
                ctx.reply(message, Error(UNAVAILABLE, "overloaded"))
            else:
                ctx.reply(message, await ctx.rpc("db", PriceQuery(message.item), timeout_s=60))
