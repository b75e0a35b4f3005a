"""Limits commit by its own log's length: a stale tail that the leader has not confirmed is carried out."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/10.2/first_conflict.py",
    (
        "self.commit = max(self.commit, min(message.commit, sure))",
        "self.commit = max(self.commit, min(message.commit, len(self.log)))",
    ),
)
