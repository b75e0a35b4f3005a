"""The last delay is used again and again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/1.py",
    (
        'target = f"{queue}.retry.{delays_ms[failed]}" if failed < len(delays_ms) else f"{queue}.dead"',
        'target = f"{queue}.retry.{delays_ms[min(failed, len(delays_ms) - 1)]}"',
    ),
)
