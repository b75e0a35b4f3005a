"""Nobody catches the broken connection."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/reads_again_at_each_break.py",
    ("except (OSError, Compacted):", "except Compacted:"),
)
