"""No queue in the server: it admits a request if the estimated wait in the database is short.

This answer is model-written from the notebook alone.
"""

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.in_flight = 0
        self.service_s = 0.02
        self.last_done = 0.0

    async def on_get_price(self, message, sender, ctx):
        if self.in_flight >= 18 or (self.in_flight + 1) * self.service_s > 0.6:
            ctx.reply(message, Error(UNAVAILABLE, "overloaded"))
            return
        self.in_flight += 1
        sent = ctx.now()
        price = await ctx.rpc("db", PriceQuery(message.item), timeout_s=60)
        self.in_flight -= 1
        sample = ctx.now() - max(sent, self.last_done)
        self.service_s += 0.25 * (sample - self.service_s)
        self.last_done = ctx.now()
        ctx.reply(message, price)
