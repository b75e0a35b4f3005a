"""Break requirement 2: a channel stalls for more than ten seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/right/slices_of_channel_logs.py",
    (
        "self.snapshots[snapshot_id] = (self.balance, starts, {})",
        "self.snapshots[snapshot_id] = (self.balance, starts, {}, ctx.now())",
    ),
    (
        """\
        balance, starts, channels = self.snapshots[message.snapshot_id]
        channels[sender] = self.logs[sender][starts[sender] :]
        if len(channels) == len(ctx.peers):
""",
        """\
        balance, starts, channels, began = self.snapshots[message.snapshot_id]
        channels[sender] = self.logs[sender][starts[sender] :]
        if len(channels) == len(ctx.peers) and ctx.now() < began + 10:
""",
    ),
)
