"""A follower only appends what it lacks and keeps its own stale changes, so nodes show different ones."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        "self.log = list(message.log)",
        "self.log = self.log + message.log[len(self.log) :]",
    ),
)
