"""The announcement holds only the pledge's ID."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "pledge.SerializeToString()",
        "pledge.id.encode()",
    ),
)
