"""Tells its history but promises nothing, so the old leader still gets writes acknowledged that are then lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        """\
            self.promised = message.epoch
            ctx.save(promised=self.promised)
""",
        "",
    ),
)
