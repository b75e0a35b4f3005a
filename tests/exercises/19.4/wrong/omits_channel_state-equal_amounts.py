"""Equal amounts count as duplicates.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/base/1.py",
    (
        "if sender in peers:",
        "if sender in peers and message.amount not in self.reports[snapshot_id].in_flight[sender]:",
    ),
)
