"""One timer frees all given tasks every two seconds, whatever their age: a task that was just given goes to another
worker too early."""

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
        ctx.set_timer("sweep", 2)

    def on_timer(self, name, ctx):
        self.given.clear()
        if not self.finished:
            ctx.set_timer("sweep", 2)
""",
    ),
    (
        "if number not in self.given or ctx.now() - self.given[number] >= 2:",
        "if number not in self.given:",
    ),
)
