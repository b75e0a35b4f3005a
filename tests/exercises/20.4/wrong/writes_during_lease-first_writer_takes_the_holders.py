"""Break requirement 1: a retry finds no holders while the first attempt waits for a partitioned
cache.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        "holders = self.leases.get(message.key, {})",
        "holders = self.leases.pop(message.key, {})",
    ),
)
