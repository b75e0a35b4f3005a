"""A writer who is in the clock already does not count up: the new version does not replace what it has read."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/filter_the_union.py",
    ("clock[writer] = clock.get(writer, 0) + 1", "clock.setdefault(writer, 1)"),
)
