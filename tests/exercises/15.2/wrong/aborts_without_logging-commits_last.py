"""The abort rows are committed only when the function ends.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/insert_then_read.py",
    ("with psycopg.connect(log_url, autocommit=True) as log:", "with psycopg.connect(log_url) as log:"),
)
