"""Notes the total before it adds one. Breaks "say how many there are now"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/00.2/one_timer_set_anew.py",
    (
        """\
        self.total += 1
        ctx.note("counted", total=self.total)
""",
        """\
        ctx.note("counted", total=self.total)
        self.total += 1
""",
    ),
)
