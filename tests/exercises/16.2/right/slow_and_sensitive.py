"""Use a small budget, a low threshold, long timeouts and a long cooldown."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    ("max_tokens = 10", "max_tokens = 3"),
    (
        """\
    failure_threshold = 5
    cooldown_s = 1.0""",
        """\
    failure_threshold = 3
    cooldown_s = 2.5""",
    ),
    (
        """\
    max_attempts = 3
    timeout_s = 0.2""",
        """\
    max_attempts = 2
    timeout_s = 0.45""",
    ),
)
