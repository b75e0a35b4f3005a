"""Start with 20 tokens, and never add any."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
    max_tokens = 10
    tokens_per_request = 0.1
""",
        """\
    max_tokens = 20
    tokens_per_request = 0
""",
    ),
)
