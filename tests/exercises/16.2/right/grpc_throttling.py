"""Retry throttling as in gRPC, and a breaker that lets a probe through every 0.3 seconds.

This answer is model-written from the notebook alone.
"""

from labsupport import Error, Node, RequestFailed
from labsupport.lessons.l16_overload.prices import NOT_FOUND, UNAVAILABLE, PriceQuery


class PriceClient(Node):
    def on_start(self, ctx):
        self.tokens = 20.0
        self.failures = 0
        self.next_probe = 0.0

    async def on_get_price(self, message, sender, ctx):
        response = None
        if self.failures < 8 or ctx.now() >= self.next_probe:
            self.next_probe = ctx.now() + 0.3
            for _ in range(3):
                response = await self.query(message.item, ctx)
                if response is not None:
                    self.failures = 0
                    self.tokens = min(20.0, self.tokens + 0.1)
                    break
                self.failures += 1
                self.tokens = max(0.0, self.tokens - 1)
                if self.tokens <= 10 or self.failures >= 8:
                    break
        ctx.reply(message, response or Error(UNAVAILABLE, "the database is unavailable"))

    async def query(self, item, ctx):
        try:
            return await ctx.rpc("db", PriceQuery(item), timeout_s=0.2)
        except TimeoutError:
            return None
        except RequestFailed as error:
            if error.code == NOT_FOUND:
                return Error(NOT_FOUND, "no such item")
            return None
