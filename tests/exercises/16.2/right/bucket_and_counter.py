"""A token bucket, and a breaker that counts consecutive failures.

This answer is model-written from the notebook alone.
"""

from labsupport import Error, Node, RequestFailed
from labsupport.lessons.l16_overload.prices import NOT_FOUND, UNAVAILABLE, PriceQuery


class PriceClient(Node):
    def on_start(self, ctx):
        self.tokens = 10.0
        self.failures = 0
        self.open_until = None
        self.probing = False

    async def on_get_price(self, message, sender, ctx):
        self.tokens = min(10.0, self.tokens + 0.1)
        for attempt in range(3):
            probe = self.open_until is not None
            if probe and (self.probing or ctx.now() < self.open_until):
                break
            if attempt > 0:
                if self.tokens < 1:
                    break
                self.tokens -= 1
            if probe:
                self.probing = True
            response = await self.query(message.item, ctx)
            if probe:
                self.probing = False
            if response is not None:
                self.failures = 0
                if probe:
                    self.open_until = None
                ctx.reply(message, response)
                return
            self.failures += 1
            if probe or (self.open_until is None and self.failures >= 5):
                self.open_until = ctx.now() + 1
        ctx.reply(message, Error(UNAVAILABLE, "the database is unavailable"))

    async def query(self, item, ctx):
        try:
            return await ctx.rpc("db", PriceQuery(item), timeout_s=0.2)
        except TimeoutError:
            return None
        except RequestFailed as error:
            if error.code == NOT_FOUND:
                return Error(NOT_FOUND, "no such item")
            return None
