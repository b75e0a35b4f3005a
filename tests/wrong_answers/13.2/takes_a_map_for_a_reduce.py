from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/13.2/2.py",
    (
        "self.step, self.results = step, []",
        "self.step, self.results, self.number, self.given = step, [], 0, {}",
    ),
)
