"""Tells each worker only once to leave: when that message is lost, it asks for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/table_of_times.py",
    (
        '        self.job, self.step, self.finished = None, "map", False',
        """\
        self.told = set()
        self.job, self.step, self.finished = None, "map", False""",
    ),
    (
        "            ctx.send(sender, Leave())",
        """\
            if sender not in self.told:
                self.told.add(sender)
                ctx.send(sender, Leave())""",
    ),
)
