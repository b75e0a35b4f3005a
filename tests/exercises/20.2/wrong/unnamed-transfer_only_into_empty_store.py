"""Break requirement 5: a former member returns as the backup, keeps its old data and is
promoted.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    ("self.data = message.data", "self.data = self.data or message.data"),
)
