"""Whoever was first is kept, if the other has not seen it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/07.3/compares_each_writer.py",
    (
        "if not any(sees(other, clock) for other, _ in kept):",
        "if any(sees(clock, other) and clock != other for other, _ in kept) or not kept:",
    ),
)
