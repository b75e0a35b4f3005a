"""Break requirement 6: one snapshot finishes while another is still recording."""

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
            self.logs = {peer: [] for peer in ctx.peers}
""",
    ),
)
