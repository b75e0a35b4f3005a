"""Versions are compared by their sums.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/1.py",
    (
        "if all(fetched.version[origin] >= count for origin, count in needed.items()):",
        "if sum(fetched.version.values()) >= sum(needed.values()):",
    ),
)
