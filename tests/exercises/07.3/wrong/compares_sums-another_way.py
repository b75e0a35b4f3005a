"""Takes the clock with the greater sum as newer: a sibling with fewer writes is lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/filter_the_union.py",
    (
        "return all(one.get(name, 0) >= count for name, count in other.items())",
        "return sum(one.values()) > sum(other.values())",
    ),
)
