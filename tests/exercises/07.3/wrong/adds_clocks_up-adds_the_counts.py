"""Adds the counts of the seen clocks: the version claims writes that it never saw, and replaces a sibling."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/filter_the_union.py",
    (
        "clock[name] = max(clock.get(name, 0), count)",
        "clock[name] = clock.get(name, 0) + count",
    ),
)
