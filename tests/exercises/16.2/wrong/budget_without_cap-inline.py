"""The bucket has no cap, so a healthy period saves up retries.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/bucket_and_counter.py",
    ("self.tokens = min(10.0, self.tokens + 0.1)", "self.tokens = self.tokens + 0.1"),
)
