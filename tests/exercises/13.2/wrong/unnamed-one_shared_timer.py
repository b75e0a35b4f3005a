"""All tasks share one timer, which begins anew with each task given: an overdue task is held back although workers
ask and nothing else waits."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/queue_with_timers.py",
    (
        """\
            ctx.set_timer(str(number), 2)

    def on_timer(self, name, ctx):
        if int(name) in self.todo:
            self.waiting.append(int(name))
""",
        """\
            ctx.set_timer("overdue", 2)

    def on_timer(self, name, ctx):
        self.waiting.extend([number for number in self.todo if number not in self.waiting])
""",
    ),
    ("        ctx.cancel_timer(str(task.id))\n", ""),
)
