"""Sends workers away as soon as all reduces are given out, before the job is done; nobody may be left to do one
again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/13.2/table_of_times.py",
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
