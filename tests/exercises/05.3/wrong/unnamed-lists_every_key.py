"""Lists the committed offsets of all keys, and not only of the requested ones."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/leaves_gaps.py",
    (
        "found = {key: self.committed[key] for key in message.keys if key in self.committed}",
        "found = {key: self.committed[key] for key in self.committed}",
    ),
)
