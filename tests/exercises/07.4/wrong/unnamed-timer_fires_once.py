"""Does not set the timer again: Adds after the first telling are never told."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/up_and_down.py",
    (
        """\
        self.tell(ctx)
        ctx.set_timer("tell", 0.2)
""",
        """\
        self.tell(ctx)
""",
    ),
)
