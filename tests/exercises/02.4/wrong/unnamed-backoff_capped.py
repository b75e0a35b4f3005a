"""The limit of the delay stops doubling at two seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/names_its_argument.py",
    ("longest *= 2", "longest = min(2 * longest, 2)"),
)
