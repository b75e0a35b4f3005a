"""A declined charge is refunded too."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        'if charge and charge["state"] == "charged":',
        'if charge and charge["state"] != "refunded":',
    ),
)
