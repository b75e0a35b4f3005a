"""The prepared state is not saved."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    ("            ctx.save(states=self.states, locks=self.locks)\n", ""),
)
