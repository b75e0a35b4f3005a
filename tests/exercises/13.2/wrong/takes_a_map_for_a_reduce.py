from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/2.py",
    (
        "self.step, self.results = step, []",
        "self.step, self.results, self.number, self.given = step, [], 0, {}",
    ),
)
