"""Only polls, never flushes: it returns before the events have left the buffer, and they are lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    ("    producer.flush()\n", "        producer.poll(0)\n"),
)
