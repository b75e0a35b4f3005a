"""Notes the total before it adds one. Breaks "say how many there are now"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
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
