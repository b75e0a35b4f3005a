"""Report only error responses to the breaker."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    ("            self.breaker.record_failure(ctx.now())\n", ""),
    (
        """\
            if error.code == UNAVAILABLE:
""",
        """\
            if error.code == UNAVAILABLE:
                self.breaker.record_failure(ctx.now())
""",
    ),
)
