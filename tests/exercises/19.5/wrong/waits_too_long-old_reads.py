"""Every read waits for the present to pass.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/1.py",
    (
        "await self.wait_until_past(message.timestamp, ctx)",
        "await self.wait_until_past(max(message.timestamp, now_interval(ctx)[1]), ctx)",
    ),
)
