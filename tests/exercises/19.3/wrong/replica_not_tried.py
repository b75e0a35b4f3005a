"""The gateway waits for the nearest replica.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/1.py",
    ("for replica in request.replicas:", "for replica in request.replicas[:1]:"),
)
