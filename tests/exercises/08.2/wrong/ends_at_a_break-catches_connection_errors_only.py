"""Catches a ConnectionError, and not the time-out when nobody answers."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/reads_again_at_each_break.py",
    ("except (OSError, Compacted):", "except (Compacted, ConnectionError):"),
)
