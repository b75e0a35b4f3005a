"""Breaks "whatever was answered with a yes outlives a crash": n2 confirms a copy right before it saves it, crashes
in between, and n1 believes that the record is safe."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/1.py",
    (
        """\
    def on_copy(self, message, sender, ctx):
""",
        """\
    def on_copy(self, message, sender, ctx):
        ctx.reply(message, CopyOk())
""",
    ),
    (
        """\
            ctx.save(logs=self.logs)
        ctx.reply(message, CopyOk())
""",
        """\
            ctx.save(logs=self.logs)
""",
    ),
)
