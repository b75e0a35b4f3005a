"""What was lost is sent again after five seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/2.py",
    (
        """\
        self.owed = {peer: list(self.values) for peer in ctx.load("neighbours", [])}
        ctx.set_timer("resend", 0.3)
""",
        """\
        self.owed = {peer: list(self.values) for peer in ctx.load("neighbours", [])}
        ctx.set_timer("resend", 5.0)
""",
    ),
    ('ctx.set_timer("resend", 0.3)', 'ctx.set_timer("resend", 5.0)'),
)
