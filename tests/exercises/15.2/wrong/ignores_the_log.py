"""The decision is looked up under the GID instead of the transaction ID."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/base/1.py",
    (
        'decision = final_decision(log, gid.removeprefix("shop:"))',
        "decision = final_decision(log, gid)",
    ),
)
