"""The abort is committed to the log only at the end of the run."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/base/1.py",
    (
        "with psycopg.connect(log_url, autocommit=True) as log:",
        "with psycopg.connect(log_url) as log:",
    ),
)
