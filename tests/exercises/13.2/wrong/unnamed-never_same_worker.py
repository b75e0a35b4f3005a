"""Never gives a task to a worker that has had it: after lost messages or restarts nobody is left for it, and the job
hangs."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/table_of_times.py",
    (
        """\
    def on_start(self, ctx):
""",
        """\
    def on_start(self, ctx):
        self.had = set()
""",
    ),
    (
        """\
            if number not in self.given or ctx.now() - self.given[number] > 2:
""",
        """\
            if (number, sender) in self.had:
                continue
            if number not in self.given or ctx.now() - self.given[number] > 2:
                self.had.add((number, sender))
""",
    ),
)
