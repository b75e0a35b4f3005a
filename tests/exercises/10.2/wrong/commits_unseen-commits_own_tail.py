"""Limits commit by its own log's length: a stale tail that the leader has not confirmed is carried out."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        "self.commit_index = max(self.commit_index, min(message.leader_commit, sure))",
        "self.commit_index = max(self.commit_index, min(message.leader_commit, len(self.log)))",
    ),
)
