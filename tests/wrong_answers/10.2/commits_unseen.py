"""Commits what the leader has committed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.2/1.py",
    (
        "self.commit = max(self.commit, min(message.commit, match))",
        "self.commit = max(self.commit, message.commit)",
    ),
)
