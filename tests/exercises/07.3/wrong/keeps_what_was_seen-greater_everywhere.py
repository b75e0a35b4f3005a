"""Asks for a greater count in every place: a seen version with one equal count stays."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/filter_the_union.py",
    (
        "return all(one.get(name, 0) >= count for name, count in other.items())",
        "return all(one.get(name, 0) > count for name, count in other.items())",
    ),
)
