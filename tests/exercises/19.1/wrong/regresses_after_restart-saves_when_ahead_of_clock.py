"""Break requirement 6: the clock steps back during a restart that follows a purely physical timestamp."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/maximum_of_successors.py",
    (
        """\
        ctx.save(last=self.last)
""",
        """\
        if self.last != [physical, 0]:
            ctx.save(last=self.last)
""",
    ),
)
