"""Matches the prefix without its colon.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/insert_then_read.py",
    ('if not gid.startswith("shop:"):', 'if not gid.startswith("shop"):'),
)
