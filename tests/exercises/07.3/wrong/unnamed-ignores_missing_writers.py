"""Compares over the writers of the newer clock only: a sibling by a writer that it lacks is lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/filter_the_union.py",
    (
        "return all(one.get(name, 0) >= count for name, count in other.items())",
        "return all(count >= other.get(name, 0) for name, count in one.items())",
    ),
)
