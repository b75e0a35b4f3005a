from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/2.py",
    (
        """\
        if not self.open and self.step == "map":
            self.begin("reduce", [list(part) for part in zip(*self.results, strict=True)])
        elif not self.open:
""",
        """\
        handed_out = all(number in self.given for number in self.open)
        if not self.open and self.step == "map":
            self.begin("reduce", [list(part) for part in zip(*self.results, strict=True)])
        elif self.step == "reduce" and handed_out and self.counts is None:
""",
    ),
)
