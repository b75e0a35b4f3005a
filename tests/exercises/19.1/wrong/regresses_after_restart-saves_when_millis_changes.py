"""Break requirement 6: a restart after several events with one millis repeats a counter."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/maximum_of_successors.py",
    (
        """\
        ctx.save(last=self.last)
""",
        """\
        if self.last[0] > previous[0]:
            ctx.save(last=self.last)
""",
    ),
)
