"""Every leader sends the token 1."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "token=token)",
        "token=1)",
    ),
)
