"""Count NOT_FOUND as a failure."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
                self.breaker.record_success()
""",
        """\
                if isinstance(response, Error):
                    self.breaker.record_failure(ctx.now())
                else:
                    self.breaker.record_success()
""",
    ),
)
