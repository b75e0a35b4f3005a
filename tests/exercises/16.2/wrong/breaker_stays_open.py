"""Wait half a minute before the first probe."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    ("cooldown_s = 1.0", "cooldown_s = 30.0"),
)
