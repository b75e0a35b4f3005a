"""Refill the retry budget whenever the breaker closes (model-written)."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/sensitive_rate_breaker.py",
    (
        """\
        self.next_probe_at = 0.0
        self.recent = []
""",
        """\
        self.next_probe_at = 0.0
""",
    ),
    (
        """\
    def record_success(self, now):
        self.recent = [*self.recent[-39:], False]
        if self.failures < self.failure_threshold or now >= self.opened_at + self.cooldown_s:
            self.failures = 0
""",
        """\
    def record_success(self):
        self.failures = 0
""",
    ),
    (
        """\
        self.opened_at = now
        self.recent = [*self.recent[-39:], True]
        if sum(self.recent) > 10:  # More than a quarter of the last 40 queries have failed.
            self.failures = self.failure_threshold
            self.recent = []
""",
        "",
    ),
    (
        """\
                self.breaker.record_success(ctx.now())
""",
        """\
                if self.breaker.failures >= self.breaker.failure_threshold:
                    self.budget = RetryBudget()
                self.breaker.record_success()
""",
    ),
)
