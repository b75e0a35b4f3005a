"""Whoever leads does not listen to others who say that they do."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/base/1.py",
    (
        """\
    def on_coordinator(self, message, sender, ctx):
""",
        """\
    def on_coordinator(self, message, sender, ctx):
        if self.leader == ctx.me:
            return
""",
    ),
)
