"""Gives each task out once: after a death or a lost message the job never ends."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/table_of_times.py",
    (
        "if number not in self.given or ctx.now() - self.given[number] > 2:",
        "if number not in self.given:",
    ),
)
