"""Answers an Add only when a peer has acknowledged it: a node that is alone does not answer."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/acknowledged_steps.py",
    (
        """\
        self.waiting = {}
""",
        """\
        self.waiting = {}
        self.open = {}
""",
    ),
    ("ctx.reply(message, AddOk())", "self.open[self.count] = message"),
    (
        """\
        self.waiting.pop((sender, message.number), None)
""",
        """\
        self.waiting.pop((sender, message.number), None)
        if message.number in self.open:
            ctx.reply(self.open.pop(message.number), AddOk())
""",
    ),
)
