"""An order that no queue takes ends the rest."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    ("pass", "return queued"),
)
