from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/2.py",
    (
        """\
        if not self.open and self.step == "map":
""",
        """\
        if self.step == "map" and all(number in self.given for number in self.open):
            self.open = {}
""",
    ),
)
