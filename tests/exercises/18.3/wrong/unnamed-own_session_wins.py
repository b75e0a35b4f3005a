"""A group that has had a shard before keeps its own, older sessions."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/two_phase_commit.py",
    ("            self.record(client, *session)\n", "            self.sessions.setdefault(client, session)\n"),
)
