"""Never gets more patient with the bad link. Breaks "may be wrong about each peer five times"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    ("            self.patience[sender] = min(2 * self.patience[sender], 5.0)\n", ""),
)
