"""Reply with a price of its own instead of querying the database."""

from labsupport import Node
from labsupport.lessons.l16_overload.prices import Price


class PriceServer(Node):
    def on_get_price(self, message, sender, ctx):
        ctx.reply(message, Price(message.item, 100))
