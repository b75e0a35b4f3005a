"""Every version is kept for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/compares_each_writer.py",
    ("            kept = [(other, old) for other, old in kept if not sees(clock, other)]\n", ""),
)
