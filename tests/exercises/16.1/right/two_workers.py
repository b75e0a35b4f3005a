"""Two handlers drain a queue in order, and reject requests that have too little time left.

This answer is model-written from the notebook alone.
"""

from collections import deque

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.queue = deque()
        self.workers = 0

    async def on_get_price(self, message, sender, ctx):
        self.queue.append(message)
        if self.workers >= 2:
            return
        self.workers += 1
        while self.queue:
            request = self.queue.popleft()
            if request.deadline - ctx.now() < 0.35:
                ctx.reply(request, Error(UNAVAILABLE, "overloaded"))
                continue
            price = await ctx.rpc("db", PriceQuery(request.item), timeout_s=60)
            ctx.reply(request, price)
        self.workers -= 1
