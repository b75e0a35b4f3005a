"""Tells its history but promises nothing, so the old leader still gets writes acknowledged that are then lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/11.2/1.py",
    (
        """\
            self.promised = message.epoch
            ctx.save(promised=self.promised)
""",
        "",
    ),
)
