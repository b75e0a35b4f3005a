"""An amount of 0 is accepted."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "request.cents <= 0",
        "request.cents < 0",
    ),
)
