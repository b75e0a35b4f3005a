"""Keep no queue, and admit a request if the measured service time says that it will finish in time."""

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.in_flight = 0
        self.service_s = 0.02
        self.last_response_at = 0

    async def on_get_price(self, message, sender, ctx):
        if self.in_flight and (self.in_flight + 1) * self.service_s > 0.6:
            ctx.reply(message, Error(UNAVAILABLE, "overloaded"))
            return
        self.in_flight += 1
        sent_at = ctx.now()
        price = await ctx.rpc("db", PriceQuery(message.item), timeout_s=60)
        self.in_flight -= 1
        self.service_s += 0.2 * (ctx.now() - max(sent_at, self.last_response_at) - self.service_s)
        self.last_response_at = ctx.now()
        ctx.reply(message, price)
