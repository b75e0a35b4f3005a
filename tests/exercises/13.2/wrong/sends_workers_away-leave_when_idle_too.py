"""Sends a worker away once all reduces are handed out, not done: nobody may be left to do a lost one again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/1.py",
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
