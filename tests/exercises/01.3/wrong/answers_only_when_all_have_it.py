"""The client is answered when every node has acknowledged the value."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/tells_all_itself.py",
    (
        "def on_broadcast(self, message, sender, ctx):",
        "async def on_broadcast(self, message, sender, ctx):",
    ),
    (
        """\
            self.tell_all(message.message, ctx)
""",
        """\
        for peer in ctx.peers:
            await self.tell(peer, message.message, ctx)
""",
    ),
)
