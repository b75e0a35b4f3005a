"""The locks are not restored after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        'self.locks = ctx.load("locks", {})  # This maps each taken item to its transaction.',
        "self.locks = {}  # This maps each taken item to its transaction.",
    ),
)
