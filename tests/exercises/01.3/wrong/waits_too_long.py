"""Each wait is twice as long as the one before it, without an end."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/tells_all_itself.py",
    ("wait_s = 0.2", "wait_s = 0.1"),
    ("wait_s = min(2 * wait_s, 1.6)", "wait_s = 2 * wait_s"),
)
