"""Takes the longest log, so an old leader's unacknowledged tail displaces acknowledged writes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        "log = list(max(histories, key=lambda history: (history.epoch, len(history.log))).log)",
        "log = list(max(histories, key=lambda history: len(history.log)).log)",
    ),
)
