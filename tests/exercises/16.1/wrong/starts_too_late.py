"""Reject only the requests whose deadline has passed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/one_query_at_a_time.py",
    (
        """\
    max_in_flight = 1
    min_remaining_s = 0.155
""",
        """\
    max_in_flight = 2
    min_remaining_s = 0
""",
    ),
)
