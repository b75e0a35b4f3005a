"""Reject everything for two seconds whenever the database has a backlog."""

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.in_flight = 0
        self.closed_until = 0

    async def on_get_price(self, message, sender, ctx):
        if self.in_flight >= 16:
            self.closed_until = ctx.now() + 2
        if ctx.now() < self.closed_until:
            ctx.reply(message, Error(UNAVAILABLE, "overloaded"))
            return
        self.in_flight += 1
        price = await ctx.rpc("db", PriceQuery(message.item), timeout_s=60)
        self.in_flight -= 1
        ctx.reply(message, price)
