"""Serve the newest request first, one at a time, and sweep out old requests with a timer."""

from labsupport import Error, Node
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceServer(Node):
    def on_start(self, ctx):
        self.stack = []
        self.serving = None
        ctx.set_timer("sweep", 0.05)

    def on_get_price(self, message, sender, ctx):
        self.stack.append(message)
        self.serve_next(ctx)

    def on_price(self, message, sender, ctx):
        ctx.reply(self.serving, message)
        self.serving = None
        self.serve_next(ctx)

    def on_timer(self, name, ctx):
        while self.stack and self.stack[0].deadline < ctx.now() + 0.1:
            ctx.reply(self.stack.pop(0), Error(UNAVAILABLE, "overloaded"))
        ctx.set_timer("sweep", 0.05)

    def serve_next(self, ctx):
        if self.serving is None and self.stack:
            self.serving = self.stack.pop()
            ctx.send("db", PriceQuery(self.serving.item))
