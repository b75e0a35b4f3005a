"""Attempts are counted from 1, so the first wait is up to 0.1 s. Breaks 'wait a random time up to 0.05 s'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/one_deadline_on_own_clock.py",
    ("for attempt in itertools.count():", "for attempt in itertools.count(1):"),
)
