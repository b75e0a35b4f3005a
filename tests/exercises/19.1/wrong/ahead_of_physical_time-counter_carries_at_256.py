"""Break requirement 4: 256 events with one millis carry into a reading that no clock has shown."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/maximum_of_successors.py",
    (
        """\
        self.last = max([physical, 0], [previous[0], previous[1] + 1], [after[0], after[1] + 1])
""",
        """\
        self.last = max([physical, 0], [previous[0], previous[1] + 1], [after[0], after[1] + 1])
        if self.last[1] > 255:
            self.last = [self.last[0] + 1, 0]
""",
    ),
)
