"""The locks are not restored after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.1/1.py",
    (
        'self.locks = ctx.load("locks", {})  # This maps each taken item to its transaction.',
        "self.locks = {}  # This maps each taken item to its transaction.",
    ),
)
