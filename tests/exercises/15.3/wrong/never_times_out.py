"""Every request is resent indefinitely."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/wrong/compensates_after_pivot.py",
    ('may_give_up = saga["step"] in ("reserve", "charge", "ship")', "may_give_up = False"),
)
