"""Compares only the epochs of the logs; it may take a shorter one and lose acknowledged writes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        "log = list(max(histories, key=lambda history: (history.epoch, len(history.log))).log)",
        "log = list(max(histories, key=lambda history: history.epoch).log)",
    ),
)
