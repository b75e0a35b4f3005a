"""Use a concurrency limit that suits only the normal capacity."""

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.in_flight = 0

    async def on_get_price(self, message, sender, ctx):
        if self.in_flight >= 16:
            ctx.reply(message, Error(UNAVAILABLE, "overloaded"))
            return
        self.in_flight += 1
        price = await ctx.rpc("db", PriceQuery(message.item), timeout_s=60)
        self.in_flight -= 1
        ctx.reply(message, price)
