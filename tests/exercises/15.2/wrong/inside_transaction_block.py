"""The connection to a participant is not in autocommit mode."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/base/1.py",
    (
        "with psycopg.connect(url, autocommit=True) as participant:",
        "with psycopg.connect(url) as participant:",
    ),
)
