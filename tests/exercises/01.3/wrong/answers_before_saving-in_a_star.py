"""All goes through a hub, which is told GossipOk before the value is saved."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/star.py",
    (
        """\
        self.take(message.values, sender, ctx)
        ctx.reply(message, GossipOk(message.values))
""",
        """\
        ctx.reply(message, GossipOk(message.values))
        self.take(message.values, sender, ctx)
""",
    ),
)
