"""Rejects every tenth request, whatever the load."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/production/unnamed-database_error_escapes.py",
    (
        """\
        if len(self.queue) >= self.max_queued:
""",
        """\
        self.n = getattr(self, "n", 0) + 1
        if self.n % 10 == 0 or len(self.queue) >= self.max_queued:
""",
    ),
)
