"""A candidate counts a vote although it has entered a later term while it waited for the response."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/async_batching.py",
    ("response.term == request.term == self.term", "response.term == request.term"),
)
