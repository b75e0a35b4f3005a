"""Count retries in a sliding window, and open the breaker on the failure rate of the last 20 queries."""

from collections import deque

from labsupport import Error, Node, RequestFailed
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class PriceClient(Node):
    def on_start(self, ctx):
        self.requests = deque()
        self.retries = deque()
        self.outcomes = deque(maxlen=20)
        self.state = "closed"
        self.opened_at = 0

    def may_retry(self, now):
        for times in (self.requests, self.retries):
            while times and times[0] < now - 10:
                times.popleft()
        if len(self.retries) >= 5 + 0.15 * len(self.requests):
            return False
        self.retries.append(now)
        return True

    def record(self, failed, is_probe, now):
        if is_probe:
            self.state = "open" if failed else "closed"
            self.opened_at = now
            self.outcomes.clear()
        elif self.state == "closed":
            self.outcomes.append(failed)
            if sum(self.outcomes) >= 10:
                self.state = "open"
                self.opened_at = now

    async def on_get_price(self, message, sender, ctx):
        response = Error(UNAVAILABLE, "unavailable")
        self.requests.append(ctx.now())
        for attempt in range(3):
            is_probe = self.state == "open" and ctx.now() >= self.opened_at + 1
            if is_probe:
                self.state = "half-open"
            elif self.state != "closed" or (attempt and not self.may_retry(ctx.now())):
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
