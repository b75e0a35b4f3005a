"""Use the largest budget and the shortest cooldown that the statement allows."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
    max_tokens = 10
    tokens_per_request = 0.1""",
        """\
    max_tokens = 20
    tokens_per_request = 0.2""",
    ),
    ("cooldown_s = 1.0", "cooldown_s = 0.21"),
)
