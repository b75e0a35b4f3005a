"""Each wait is its upper limit, with nothing random in it. Breaks 'wait a random time'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/one_deadline_on_own_clock.py",
    ("pause = 0.05 * 2**attempt * self.random()", "pause = 0.05 * 2**attempt"),
)
