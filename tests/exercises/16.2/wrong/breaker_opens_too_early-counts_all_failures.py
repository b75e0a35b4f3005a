"""A success does not reset the count of failures, so isolated failures open the breaker.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/bucket_and_counter.py",
    (
        """\
                self.failures = 0
                if probe:
""",
        """\
                if probe:
                    self.failures = 0
""",
    ),
)
