"""Keep no queue, and rely on the retries of the clients."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    ("elif message not in self.queue:", "elif not self.queue:"),
)
