"""Does not catch OSError: the first broken connection ends the mirror."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/08.2/always_read_again.py",
    ("except (Compacted, OSError):", "except Compacted:"),
)
