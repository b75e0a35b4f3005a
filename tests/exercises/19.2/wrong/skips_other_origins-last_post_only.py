"""A post depends only on the last delivery and on its own predecessor.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/explicit_dependencies.py",
    (
        """\
        self.heads = []
""",
        """\
        self.heads = []
        self.own = []
""",
    ),
    (
        """\
        self.on_linked(Linked(message.text, list(self.heads)), ctx.me, ctx)
""",
        """\
        self.on_linked(Linked(message.text, self.heads[-1:] + self.own), ctx.me, ctx)
        self.own = [message.text]
""",
    ),
)
