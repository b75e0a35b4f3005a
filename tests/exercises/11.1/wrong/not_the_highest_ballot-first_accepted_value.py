"""Carries on the first accepted value that it hears of, not the highest ballot's; that may undo a chosen one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        "_, value = max(self.promises.values(), key=lambda accepted: accepted[0])",
        "value = next((value for _, value in self.promises.values() if value is not None), None)",
    ),
)
