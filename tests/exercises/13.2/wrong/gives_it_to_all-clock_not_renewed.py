"""Remembers only when a task was first given: after two seconds everybody who asks gets it, though its new worker has
just begun."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/1.py",
    ("self.given[number] = ctx.now()", "self.given.setdefault(number, ctx.now())"),
)
