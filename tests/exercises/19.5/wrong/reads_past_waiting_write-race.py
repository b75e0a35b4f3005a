"""A read can wake up before the write that it must include.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/saves_after_the_wait.py",
    (
        "while now_interval(ctx)[0] <= at or any(one[0] <= at for one in self.waiting.values()):",
        "while now_interval(ctx)[0] <= at:",
    ),
)
