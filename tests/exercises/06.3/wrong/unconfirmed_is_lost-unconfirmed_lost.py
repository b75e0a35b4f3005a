"""Counts a message as lost even if it was never confirmed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.3/right/newest_per_key.py",
    (
        "lost = [message for _, message, confirmed in sent if confirmed and message not in counts]",
        "lost = [message for _, message, confirmed in sent if message not in counts]",
    ),
)
