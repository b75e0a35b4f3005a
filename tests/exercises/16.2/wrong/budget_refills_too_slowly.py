"""Add one token for every 50 requests, without a limit, and rely on the initial tokens."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
    max_tokens = 10
    tokens_per_request = 0.1

    def __init__(self):
        self.tokens = self.max_tokens

    def deposit(self):
        self.tokens = min(self.max_tokens, self.tokens + self.tokens_per_request)
""",
        """\
    initial_tokens = 10
    tokens_per_request = 0.02

    def __init__(self):
        self.tokens = self.initial_tokens

    def deposit(self):
        self.tokens += self.tokens_per_request
""",
    ),
)
