"""A transfer is recorded in only one snapshot.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/base/1.py",
    (
        """\
                self.reports[snapshot_id].in_flight[sender].append(message.amount)
""",
        """\
                self.reports[snapshot_id].in_flight[sender].append(message.amount)
                break
""",
    ),
)
