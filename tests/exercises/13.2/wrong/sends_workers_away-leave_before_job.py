"""Takes 'nothing is open' for 'done': workers that ask before the job has come are sent away."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/table_of_times.py",
    ("if self.finished:", "if not self.open:"),
)
