"""A commit is acknowledged once any of its keys is confirmed.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/05.3/timers_no_rpc.py",
    ("if all(self.commits", "if any(self.commits"),
)
