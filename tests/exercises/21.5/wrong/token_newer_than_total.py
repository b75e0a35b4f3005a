"""The token is read from the clock, after the total."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "token=token)",
        "token=time.time_ns())",
    ),
)
