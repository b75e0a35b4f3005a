"""Wait half a minute before the first probe."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/16.2/1.py",
    ("cooldown_s = 1.0", "cooldown_s = 30.0"),
)
