"""The coordinator waits for votes indefinitely."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    ("            ctx.set_timer(txid, 2.0)\n", ""),
)
