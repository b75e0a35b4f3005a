"""There is no election."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "store.eval(CAMPAIGN, 0, me, int(lease_s * 1000))",
        "1",
    ),
)
