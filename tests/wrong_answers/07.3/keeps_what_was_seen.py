"""Every version is kept for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/07.3/compares_each_writer.py",
    ("            kept = [(other, old) for other, old in kept if not sees(clock, other)]\n", ""),
)
