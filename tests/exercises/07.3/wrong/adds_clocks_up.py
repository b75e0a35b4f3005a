"""Clocks are added instead of compared."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/compares_each_writer.py",
    (
        "clock[name] = max(clock.get(name, 0), count)",
        "clock[name] = clock.get(name, 0) + count",
    ),
)
