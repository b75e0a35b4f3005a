"""Calls the depot and leaves the time to it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/base/1.py",
    (
        "self.depot.Take(order, timeout=ends - time.monotonic())",
        "self.depot.Take(order)",
    ),
    (
        "return self.depot.Price(order, timeout=ends - time.monotonic())",
        "return self.depot.Price(order)",
    ),
)
