"""Counts in memory, and uses a header only to mark the dead letter."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/wrong/counts_in_memory.py",
    (
        "            properties.delivery_mode = 2\n",
        """            properties.delivery_mode = 2
            if failed >= len(delays_ms):
                properties.headers = {**(properties.headers or {}), "error": "failed"}
""",
    ),
)
