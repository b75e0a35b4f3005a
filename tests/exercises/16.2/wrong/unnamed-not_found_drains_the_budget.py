"""Every error response, including NOT_FOUND, takes a token from the retry throttle.

This answer is model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/grpc_throttling.py",
    (
        """\
                    self.tokens = min(20.0, self.tokens + 0.1)
""",
        """\
                    self.tokens = (
                        max(0.0, self.tokens - 1) if isinstance(response, Error) else min(20.0, self.tokens + 0.1)
                    )
""",
    ),
)
