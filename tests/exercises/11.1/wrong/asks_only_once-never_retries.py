"""Tries one ballot only, so after lost messages or a rival's higher ballot the client has no answer."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        """\
            self.everybody(Prepare(self.ballot), ctx)
            ctx.set_timer("retry", ctx.random.uniform(0.09, 0.25))
""",
        """\
            self.everybody(Prepare(self.ballot), ctx)
""",
    ),
)
