"""The worker flushes only once, so its PING can overtake the announcement."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        await connection.flush()\n",
        "",
    ),
)
