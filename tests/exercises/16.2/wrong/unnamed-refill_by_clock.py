"""The budget gains two tokens per second, which is too little at the highest load."""

from labsupport import Error, Node, RequestFailed
from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery


class RetryBudget:
    """A token bucket that allows one retry for every ten requests."""

    max_tokens = 10
    tokens_per_request = 0.1

    def __init__(self):
        self.tokens = self.max_tokens

    refilled_at = 0.0

    def deposit(self, now):
        self.tokens = min(self.max_tokens, self.tokens + 2 * (now - self.refilled_at))
        self.refilled_at = now

    def try_withdraw(self):
        if self.tokens < 1:
            return False
        self.tokens -= 1
        return True


class CircuitBreaker:
    """A breaker that opens after consecutive failures, and then allows one probe per cooldown."""

    failure_threshold = 5
    cooldown_s = 1.0

    def __init__(self):
        self.failures = 0
        self.next_probe_at = 0.0

    def allow(self, now):
        if self.failures < self.failure_threshold:
            return True
        if now < self.next_probe_at:
            return False
        # This call is the probe. Restarting the cooldown keeps other calls out while it runs.
        self.next_probe_at = now + self.cooldown_s
        return True

    def record_success(self):
        self.failures = 0

    def record_failure(self, now):
        self.failures += 1
        self.next_probe_at = now + self.cooldown_s


class PriceClient(Node):
    """Query the database with a retry budget and a circuit breaker."""

    # Three timeouts and two backoff delays add up to at most 0.75 s, which meets the deadline.
    max_attempts = 3
    timeout_s = 0.2

    def on_start(self, ctx):
        self.budget = RetryBudget()
        self.breaker = CircuitBreaker()

    async def on_get_price(self, message, sender, ctx):
        self.budget.deposit(ctx.now())
        for attempt in range(self.max_attempts):
            if attempt > 0:
                if not self.budget.try_withdraw():
                    break
                await ctx.sleep(ctx.random.uniform(0, 0.025 * 2**attempt))
            if not self.breaker.allow(ctx.now()):
                break
            response = await self.query(message.item, ctx)
            if response is not None:
                self.breaker.record_success()
                ctx.reply(message, response)
                return
            self.breaker.record_failure(ctx.now())
        ctx.reply(message, Error(UNAVAILABLE, "the database is unavailable"))

    async def query(self, item, ctx):
        """Return the response for the user, or None after a temporary failure."""
        try:
            return await ctx.rpc("db", PriceQuery(item), timeout_s=self.timeout_s)
        except TimeoutError:
            return None
        except RequestFailed as error:
            if error.code == UNAVAILABLE:
                return None
            return Error(error.code, error.text)
