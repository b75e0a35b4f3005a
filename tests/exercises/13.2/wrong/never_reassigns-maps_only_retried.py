"""Only maps are handed out again: when a reduce or its answer is lost, the job never ends."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/1.py",
    (
        "if number not in self.given or ctx.now() - self.given[number] >= 2:",
        'if number not in self.given or (self.step == "map" and ctx.now() - self.given[number] >= 2):',
    ),
)
