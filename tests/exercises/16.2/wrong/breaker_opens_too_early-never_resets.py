"""Count all failures instead of consecutive ones."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
    def record_success(self):
        self.failures = 0
""",
        """\
    def record_success(self):
        if self.failures >= self.failure_threshold:
            self.failures = 0
""",
    ),
)
