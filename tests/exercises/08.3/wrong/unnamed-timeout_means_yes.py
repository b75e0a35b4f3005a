"""Returns True when no answer comes: the person believes in a seat that may be another's."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.3/right/ask_until_answered.py",
    ("continue", "return True"),
)
