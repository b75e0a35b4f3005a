"""Sets no prefetch limit. Breaks 'Hold at most 10 unacknowledged jobs'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    ("    channel.basic_qos(prefetch_count=10)\n", ""),
)
