"""Declined pledges are announced too."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "    if approved:\n        asyncio.run",
        "    asyncio.run",
    ),
)
