"""One retry queue with the first delay is enough, or so it seems."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/1.py",
    ("for delay_ms in delays_ms:", "for delay_ms in delays_ms[:1]:"),
    (
        'target = f"{queue}.retry.{delays_ms[failed]}" if failed < len(delays_ms) else f"{queue}.dead"',
        'target = f"{queue}.retry.{delays_ms[0]}" if failed < len(delays_ms) else f"{queue}.dead"',
    ),
)
