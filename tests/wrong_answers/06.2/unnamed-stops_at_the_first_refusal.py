"""An order that no queue takes ends the rest."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.2/one_by_one.py",
    ("pass", "return queued"),
)
