"""A leader ignores other coordinators, so two stay when a cut heals or a higher node comes back."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/classic_bully.py",
    (
        "if sender >= (self.leader or ctx.me):",
        "if self.leader != ctx.me and sender >= (self.leader or ctx.me):",
    ),
)
