"""Takes versions with the same value for doubles: a sibling or a newer version with an equal value is lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/filter_the_union.py",
    ("if version not in both:", "if version[1] not in [value for _, value in both]:"),
)
