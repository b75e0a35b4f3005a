"""Save an upper bound on the counter, and continue from it after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/maximum_of_successors.py",
    (
        '        self.last = ctx.load("last", [0, 0])',
        """\
        self.last = ctx.load("last", [0, 0])
        self.bound = self.last""",
    ),
    (
        "        ctx.save(last=self.last)",
        """\
        if self.last > self.bound:
            self.bound = [self.last[0], self.last[1] + 100]
            ctx.save(last=self.bound)""",
    ),
)
