"""Sends workers away as soon as all reduces are given out, before the job is done; nobody may be left to do one
again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/table_of_times.py",
    (
        """\
                return
""",
        """\
                return
        if self.step == "reduce":
            ctx.send(sender, Leave())
""",
    ),
)
