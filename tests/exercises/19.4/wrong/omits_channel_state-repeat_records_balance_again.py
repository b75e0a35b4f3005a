"""Break requirement 5 or 6: the request reaches a branch that has joined the snapshot and paid since."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/right/slices_of_channel_logs.py",
    (
        """\
        self.join(message.snapshot_id, ctx)

""",
        """\
        self.join(message.snapshot_id, ctx)
        _, starts, channels = self.snapshots[message.snapshot_id]
        self.snapshots[message.snapshot_id] = (self.balance, starts, channels)

""",
    ),
)
