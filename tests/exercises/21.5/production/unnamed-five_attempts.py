"""A job is dropped after five failed attempts."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/right/blind_redis_stream.py",
    (
        "            return  # stays pending, and is claimed again\n",
        '            if r.hincrby("attempts", id) >= 5:\n'
        '                r.xack("jobs", "workers", entry)\n'
        "            return\n",
    ),
)
