"""Break requirement 4: after a backward clock step and a restart, the node issues a millis that no clock has shown."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/maximum_of_successors.py",
    ('self.last = ctx.load("last", [0, 0])', 'self.last = [ctx.load("last", [0, 0])[0] + 1, 0]'),
)
