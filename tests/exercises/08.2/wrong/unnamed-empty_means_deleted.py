"""Takes an empty value for a deletion: such a key is missing from the copy."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/always_read_again.py",
    ("if value is None:", "if not value:"),
)
