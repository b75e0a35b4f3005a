"""Let the tokens accumulate without a limit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        "self.tokens = min(self.max_tokens, self.tokens + self.tokens_per_request)",
        "self.tokens += self.tokens_per_request",
    ),
)
