"""The half-open breaker lets every call through until the first probe has failed.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/bucket_and_counter.py",
    (
        "if probe and (self.probing or ctx.now() < self.open_until):",
        "if probe and ctx.now() < self.open_until:",
    ),
)
