"""Hedged queries with a bucket that time refills, and a breaker that opens after a silence.

This answer is model-written from the notebook alone.
"""

from labsupport import Error, Node, RequestFailed
from labsupport.lessons.l16_overload.prices import NOT_FOUND, UNAVAILABLE, PriceQuery


class PriceClient(Node):
    def on_start(self, ctx):
        self.unanswered_since = None
        self.last_sent = 0.0
        self.tokens = 10.0
        self.refilled = 0.0
        self.waiting = set()

    def down(self, now):
        return self.unanswered_since is not None and now - self.unanswered_since > 0.6

    def finish(self, message, response, ctx):
        if message.item in self.waiting:
            self.waiting.remove(message.item)
            ctx.reply(message, response)

    async def attempt(self, message, ctx):
        if self.unanswered_since is None:
            self.unanswered_since = ctx.now()
        response = await self.query(message.item, ctx)
        if response is not None:
            self.unanswered_since = None
            self.finish(message, response, ctx)

    async def on_get_price(self, message, sender, ctx):
        if self.down(ctx.now()) and ctx.now() - self.last_sent < 0.5:
            ctx.reply(message, Error(UNAVAILABLE, "the database is down"))
            return
        self.last_sent = ctx.now()
        self.waiting.add(message.item)
        ctx.spawn(self.attempt(message, ctx))
        for _ in range(2):
            await ctx.sleep(0.12)
            if message.item not in self.waiting:
                return
            self.tokens = min(10.0, self.tokens + 7 * (ctx.now() - self.refilled))
            self.refilled = ctx.now()
            if self.tokens >= 1 and not self.down(ctx.now()):
                self.tokens -= 1
                ctx.spawn(self.attempt(message, ctx))
        await ctx.sleep(0.25)
        self.finish(message, Error(UNAVAILABLE, "the database is unavailable"), ctx)

    async def query(self, item, ctx):
        try:
            return await ctx.rpc("db", PriceQuery(item), timeout_s=0.2)
        except TimeoutError:
            return None
        except RequestFailed as error:
            if error.code == NOT_FOUND:
                return Error(NOT_FOUND, "no such item")
            return None
