"""Break requirement 4: a concurrent post makes up for a missing predecessor in the sum."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/queue_keyed_by_number.py",
    (
        "if all(post.clock[node] <= self.delivered[node] for node in others):",
        "if sum(post.clock[node] - self.delivered[node] for node in others) <= 0:",
    ),
)
