"""Does not catch OSError: the first broken connection ends the mirror."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/always_read_again.py",
    ("except (Compacted, OSError):", "except Compacted:"),
)
