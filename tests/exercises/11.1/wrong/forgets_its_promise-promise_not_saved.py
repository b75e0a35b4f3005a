"""Does not save a promise, so after a crash it accepts a lower ballot, and two values are chosen."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        """\
            self.promised = message.ballot
            ctx.save(promised=self.promised)
""",
        """\
            self.promised = message.ballot
""",
    ),
)
