"""Follows whoever says Coordinator, also a lower name: a high node that comes back may never take over."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/classic_bully.py",
    ("if sender >= (self.leader or ctx.me):", "if sender != ctx.me:"),
)
