"""Forward every request to the first branch, which starts the snapshot half a second later."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/right/slices_of_channel_logs.py",
    (
        "    def on_take_snapshot(self, message, sender, ctx):",
        """\
    async def on_take_snapshot(self, message, sender, ctx):
        initiator = min(ctx.me, *ctx.peers)
        if ctx.me != initiator:
            ctx.send(initiator, TakeSnapshot(message.snapshot_id))
            return
        await ctx.sleep(0.5)""",
    ),
)
