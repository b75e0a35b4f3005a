"""A budget over a sliding window, and a breaker that watches the failure rate.

This answer is model-written from the notebook alone.
"""

from collections import deque

from labsupport import Error, Node, RequestFailed
from labsupport.lessons.l16_overload.prices import NOT_FOUND, UNAVAILABLE, PriceQuery


class PriceClient(Node):
    def on_start(self, ctx):
        self.requests = deque()
        self.retries = deque()
        self.outcomes = deque(maxlen=20)
        self.state = "closed"

    def may_retry(self, now):
        for times in (self.requests, self.retries):
            while times and times[0] < now - 2:
                times.popleft()
        return self.state == "closed" and len(self.retries) < 2 + 0.15 * len(self.requests)

    async def cool_down(self, ctx):
        await ctx.sleep(0.8)
        self.state = "half-open"

    def trip(self, ctx):
        self.state = "open"
        self.outcomes.clear()
        ctx.spawn(self.cool_down(ctx))

    async def guarded(self, item, ctx):
        if self.state == "half-open":
            self.state = "probing"
            response = await self.query(item, ctx)
            if response is None:
                self.trip(ctx)
            else:
                self.state = "closed"
            return response
        if self.state != "closed":
            return None
        response = await self.query(item, ctx)
        if self.state == "closed":
            self.outcomes.append(response is None)
            if sum(self.outcomes) >= 10:
                self.trip(ctx)
        return response

    async def on_get_price(self, message, sender, ctx):
        self.requests.append(ctx.now())
        response = await self.guarded(message.item, ctx)
        if response is None and self.may_retry(ctx.now()):
            self.retries.append(ctx.now())
            await ctx.sleep(ctx.random.uniform(0.01, 0.05))
            response = await self.guarded(message.item, ctx)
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
