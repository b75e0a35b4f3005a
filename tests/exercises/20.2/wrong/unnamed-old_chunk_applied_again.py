"""The backup applies a late duplicate of a chunk of the state."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/chunked_transfer.py",
    ("m.number == self.number + 1", "m.number <= self.number + 1"),
)
