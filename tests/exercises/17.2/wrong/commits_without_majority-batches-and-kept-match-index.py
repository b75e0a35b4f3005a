"""A leader that batches its commands keeps the match indexes of its earlier term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/async_batching.py",
    ("self.match, self.tasks = {}, set()", 'self.match, self.tasks = getattr(self, "match", {}), set()'),
)
