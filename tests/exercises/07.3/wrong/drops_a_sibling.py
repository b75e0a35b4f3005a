"""Whoever was first is kept, if the other has not seen it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/compares_each_writer.py",
    (
        "if not any(sees(other, clock) for other, _ in kept):",
        "if any(sees(clock, other) and clock != other for other, _ in kept) or not kept:",
    ),
)
