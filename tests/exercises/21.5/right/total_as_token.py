"""The total only grows, so it can be its own fencing token."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "token=token)",
        "token=cents)",
    ),
)
