"""The budget has no cap, which a sensitive breaker hides when failures are very frequent."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/sensitive_rate_breaker.py",
    (
        "self.tokens = min(self.max_tokens, self.tokens + self.tokens_per_request)",
        "self.tokens = self.tokens + self.tokens_per_request",
    ),
)
