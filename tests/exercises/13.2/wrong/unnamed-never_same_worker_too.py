"""Never gives a task to a worker that has had it: when each living worker has lost it once, the job never ends."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/1.py",
    (
        """\
        self.open, self.given, self.results = {}, {}, []
""",
        """\
        self.open, self.given, self.results = {}, {}, []
        self.tried = set()
""",
    ),
    (
        """\
            if number not in self.given or ctx.now() - self.given[number] >= 2:
""",
        """\
            if (number, sender) in self.tried:
                continue
            if number not in self.given or ctx.now() - self.given[number] >= 2:
                self.tried.add((number, sender))
""",
    ),
)
