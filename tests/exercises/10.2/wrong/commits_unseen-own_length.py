"""Commits as far as its own log goes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        "self.commit_index = max(self.commit_index, min(message.leader_commit, match))",
        "self.commit_index = max(self.commit_index, min(message.leader_commit, len(self.log)))",
    ),
)
