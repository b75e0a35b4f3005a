"""Any acknowledgement clears all that is owed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/2.py",
    (
        "self.owed[sender] = [value for value in self.owed[sender] if value not in message.values]",
        "self.owed[sender] = []",
    ),
)
