"""Says BroadcastOk before it saves. Breaks "what it has promised is never lost"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
        self.learn([message.message], ctx)
        ctx.reply(message, BroadcastOk())
""",
        """\
        ctx.reply(message, BroadcastOk())
        self.learn([message.message], ctx)
""",
    ),
)
