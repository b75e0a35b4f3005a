"""A commit is acknowledged once any of its keys is confirmed.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/timers_no_rpc.py",
    ("if all(self.commits", "if any(self.commits"),
)
