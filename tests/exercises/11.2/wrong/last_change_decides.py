"""The log with the newest last change wins, as in Raft."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    (
        "newest = max(histories, key=lambda history: [history.epoch, len(history.log)])",
        "newest = max(histories, key=lambda history: [history.log[-1][0] if history.log else 0, len(history.log)])",
    ),
)
