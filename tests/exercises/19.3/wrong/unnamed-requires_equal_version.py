"""A replica that is ahead is refused.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/1.py",
    (
        "if all(fetched.version[origin] >= count for origin, count in needed.items()):",
        "if all(fetched.version[origin] == count for origin, count in needed.items()):",
    ),
)
