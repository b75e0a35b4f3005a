"""Break requirement 2: the office repeats an ID more than five seconds after its reports."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/right/slices_of_channel_logs.py",
    (
        """\
            ctx.send("office", Report(message.snapshot_id, balance, channels))
""",
        """\
            ctx.send("office", Report(message.snapshot_id, balance, channels))
            ctx.set_timer(message.snapshot_id, 5)

    def on_timer(self, name, ctx):
        del self.snapshots[name]
""",
    ),
)
