"""Forward every request to the database."""

from labsupport import Node
from labsupport.lessons.l16_overload.prices import PriceQuery


class PriceServer(Node):
    async def on_get_price(self, message, sender, ctx):
        ctx.reply(message, await ctx.rpc("db", PriceQuery(message.item), timeout_s=60))
