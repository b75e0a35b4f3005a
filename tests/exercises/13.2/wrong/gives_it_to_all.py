from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/2.py",
    (
        "self.number, self.open, self.given, self.counts = 0, {}, {}, None",
        "self.number, self.open, self.counts = 0, {}, None",
    ),
    (
        """\
        for number, task in self.open.items():
            if number not in self.given or ctx.now() - self.given[number] >= 2:
                self.given[number] = ctx.now()
                ctx.send(sender, task)
                break
""",
        """\
        for task in self.open.values():
            ctx.send(sender, task)
            break
""",
    ),
)
