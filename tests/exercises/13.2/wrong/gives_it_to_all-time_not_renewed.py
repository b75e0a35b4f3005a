"""Remembers only the first handing out: once a task is overdue, everybody who asks gets it at once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/table_of_times.py",
    ("self.given[number] = ctx.now()", "self.given.setdefault(number, ctx.now())"),
)
