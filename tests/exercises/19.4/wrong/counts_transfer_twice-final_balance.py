"""The balance is read at the last marker.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/base/1.py",
    (
        """\
        if not self.recording[snapshot_id]:
""",
        """\
        if not self.recording[snapshot_id]:
            self.reports[snapshot_id].balance = self.balance
""",
    ),
)
