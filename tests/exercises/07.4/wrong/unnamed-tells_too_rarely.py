"""Tells its totals every ten seconds: the nodes do not agree within five."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/up_and_down.py",
    (
        """\
        self.up, self.down = {}, {}
        ctx.set_timer("tell", 0.2)
""",
        """\
        self.up, self.down = {}, {}
        ctx.set_timer("tell", 10)
""",
    ),
    ('ctx.set_timer("tell", 0.2)', 'ctx.set_timer("tell", 10)'),
)
