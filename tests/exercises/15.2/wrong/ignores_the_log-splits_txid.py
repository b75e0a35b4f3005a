"""Cuts off a txid that contains a colon.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/insert_then_read.py",
    ('decision = decide(log, gid.removeprefix("shop:"))', 'decision = decide(log, gid.split(":")[1])'),
)
