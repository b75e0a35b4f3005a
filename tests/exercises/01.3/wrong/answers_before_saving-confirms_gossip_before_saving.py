"""Confirms gossip before it saves, so after a crash in between nobody sends the value again. Breaks "bring each
value to every node"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
        self.learn(message.values, ctx)
        ctx.reply(message, GossipOk(message.values))
""",
        """\
        ctx.reply(message, GossipOk(message.values))
        self.learn(message.values, ctx)
""",
    ),
)
