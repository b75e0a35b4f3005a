"""Commits what the leader has committed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        "self.commit_index = max(self.commit_index, min(message.leader_commit, match))",
        "self.commit_index = max(self.commit_index, message.leader_commit)",
    ),
)
