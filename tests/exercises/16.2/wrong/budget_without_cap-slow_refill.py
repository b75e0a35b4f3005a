"""Let the tokens accumulate without a limit, but only just fast enough to retry the isolated failures."""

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
    initial_tokens = 3
    tokens_per_request = 0.04

    def __init__(self):
        self.tokens = self.initial_tokens

    def deposit(self):
        self.tokens += self.tokens_per_request
""",
    ),
)
