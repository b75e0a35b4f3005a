"""A group prepares a transaction on a shard that has not arrived yet."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/two_phase_commit.py",
    (" or self.missing or self.is_draining:", " or self.is_draining:"),
)
