"""The others hear of each change once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/base/1.py",
    (
        """\
        self.up, self.down = {}, {}
        ctx.set_timer("tell", 0.1)
""",
        """\
        self.up, self.down = {}, {}
        pass
""",
    ),
    (
        """\
        ctx.reply(message, AddOk())
""",
        """\
        ctx.reply(message, AddOk())
        self.on_timer("tell", ctx)
""",
    ),
    ('ctx.set_timer("tell", 0.1)', "pass"),
)
