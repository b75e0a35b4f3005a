"""The first marker does not close its channel.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/base/1.py",
    (
        """\
        self.join(snapshot_id, ctx)
""",
        """\
        if snapshot_id not in self.joined:
            return self.join(snapshot_id, ctx)
""",
    ),
)
