"""Break requirement 2: the office requests an ID that sorts before one that the branch knows."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/right/slices_of_channel_logs.py",
    (
        """\
    def on_take_snapshot(self, message, sender, ctx):
""",
        """\
    def on_take_snapshot(self, message, sender, ctx):
        if message.snapshot_id <= max(self.snapshots, default=""):
            return
""",
    ),
)
