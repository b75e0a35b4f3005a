"""Break requirement 3: a primary that was deposed just after a view message answers a get
alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        """\
    def on_view(self, message, sender, ctx):
""",
        """\
    def on_view(self, message, sender, ctx):
        self.view_at = ctx.now()
""",
    ),
    (
        """\
        if self.view.backup is None:
""",
        """\
        is_recent = ctx.now() - self.view_at < 0.15
        if self.view.backup is None or (message.op == "get" and is_recent):
""",
    ),
)
