"""Never consult the breaker."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
            if not self.breaker.allow(ctx.now()):
                break
""",
        "",
    ),
)
