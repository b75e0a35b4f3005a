"""The limits of the waits are 0.05, 0.1, 0.15, 0.2 s. Breaks 'up to 0.05 s, then up to 0.1 s, 0.2 s'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/asks_the_context_each_time.py",
    ("ceiling *= 2", "ceiling += 0.05"),
)
