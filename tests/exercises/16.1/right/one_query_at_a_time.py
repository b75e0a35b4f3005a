"""Send one query at a time, with the smallest safe margin."""

from collections import deque

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    max_in_flight = 1
    min_remaining_s = 0.155
    max_queued = 100

    def on_start(self, ctx):
        self.queue = deque()
        self.in_flight = 0

    def on_get_price(self, message, sender, ctx):
        if len(self.queue) >= self.max_queued:
            ctx.reply(message, Error(UNAVAILABLE, "the queue is full"))
        else:
            self.queue.append(message)
        self.dispatch(ctx)

    def dispatch(self, ctx):
        while self.queue and self.in_flight < self.max_in_flight:
            request = self.queue.popleft()
            if request.deadline - ctx.now() < self.min_remaining_s:
                ctx.reply(request, Error(UNAVAILABLE, "too little time is left"))
            else:
                self.in_flight += 1
                ctx.spawn(self.serve(request, ctx))

    async def serve(self, request, ctx):
        try:
            price = await ctx.rpc("db", PriceQuery(request.item), timeout_s=10)
            ctx.reply(request, price)
        except TimeoutError:
            ctx.reply(request, Error(UNAVAILABLE, "the database did not respond"))
        self.in_flight -= 1
        self.dispatch(ctx)
