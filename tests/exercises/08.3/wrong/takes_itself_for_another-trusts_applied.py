"""Takes not applied for somebody else's: whose first answer was lost owns the seat and does not know."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.3/right/ask_until_answered.py",
    ("return row.applied or row.person == person", "return row.applied"),
)
