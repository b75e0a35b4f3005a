from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/13.2/2.py",
    (
        "if number not in self.given or ctx.now() - self.given[number] >= 2:",
        "if number not in self.given:",
    ),
)
