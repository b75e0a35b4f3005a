"""Also lists the number of every deposit. That grows so slowly that only an exact measure shows it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    ("self.last = {}", "self.last = {}\n        self.applied = []"),
    ("= (request.number, reply)\n", "= (request.number, reply)\n                self.applied.append(request.number)\n"),
)
