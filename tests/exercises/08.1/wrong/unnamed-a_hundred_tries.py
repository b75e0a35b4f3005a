"""Gives up when the lock is still taken after a hundred tries, and returns as if all was done."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.1/right/backoff_capped_at_20_ms.py",
    ("import itertools\n", ""),
    ("for n in itertools.count():", "for _ in range(100):"),
    ("time.sleep(min(0.02, 0.001 * 2**n))", "time.sleep(0.1)"),
)
