"""Throttle retries as gRPC does, with a breaker that has three explicit states."""

from labsupport import Error, Node, RequestFailed
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceClient(Node):
    def on_start(self, ctx):
        self.tokens = 10
        self.failures = 0
        self.state = "closed"
        self.opened_at = 0

    def record(self, failed, is_probe, now):
        self.tokens = max(0, self.tokens - 1) if failed else min(10, self.tokens + 0.1)
        self.failures = self.failures + 1 if failed else 0
        if is_probe or (self.state == "closed" and self.failures >= 5):
            self.state = "open" if failed else "closed"
            self.opened_at = now

    async def on_get_price(self, message, sender, ctx):
        response = Error(UNAVAILABLE, "unavailable")
        for attempt in range(3):
            is_probe = self.state == "open" and ctx.now() >= self.opened_at + 1
            if is_probe:
                self.state = "half-open"
            elif self.state != "closed" or (attempt and self.tokens <= 5):
                break
            try:
                response = await ctx.rpc("db", PriceQuery(message.item), timeout_s=0.3)
            except TimeoutError:
                response = Error(UNAVAILABLE, "timed out")
            except RequestFailed as error:
                response = Error(error.code, error.text)
            failed = isinstance(response, Error) and response.code == UNAVAILABLE
            self.record(failed, is_probe, ctx.now())
            if not failed:
                break
        ctx.reply(message, response)
