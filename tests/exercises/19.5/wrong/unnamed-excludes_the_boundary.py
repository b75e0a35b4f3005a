"""A read omits the version at its own timestamp.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/1.py",
    (
        "visible = [value for timestamp, value in versions if timestamp <= message.timestamp]",
        "visible = [value for timestamp, value in versions if timestamp < message.timestamp]",
    ),
)
