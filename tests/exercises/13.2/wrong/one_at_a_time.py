from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/2.py",
    (
        "if number not in self.given or ctx.now() - self.given[number] >= 2:",
        "if ctx.now() - self.given.get(number, -2) >= 2 and not self.busy(ctx):",
    ),
    (
        """\
                break
""",
        """\
                break

    def busy(self, ctx):
        return any(ctx.now() - self.given.get(number, -2) < 2 for number in self.open)
""",
    ),
)
