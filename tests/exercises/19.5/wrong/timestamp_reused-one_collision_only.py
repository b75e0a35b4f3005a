"""Break requirement 3: three writes to one key arrive in one millisecond."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/first_free_timestamp_per_key.py",
    ("while timestamp in taken:", "if timestamp in taken:"),
)
