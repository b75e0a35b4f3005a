"""A follower combines the chunks of different snapshots."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/chunked_snapshots.py",
    ("if self.pieces[0] != (m.term, m.last_included_index):", "if self.pieces[0] is None:"),
)
