"""Takes the clock with the greater sum as newer: a sibling with fewer writes is lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/07.3/filter_the_union.py",
    (
        "return all(one.get(name, 0) >= count for name, count in other.items())",
        "return sum(one.values()) > sum(other.values())",
    ),
)
