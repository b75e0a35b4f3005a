"""Tells each worker only once to leave: if that is lost, or the worker starts again, it asks for ever."""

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
        self.dismissed = set()
""",
    ),
    (
        """\
            ctx.send(sender, Leave())
""",
        """\
            if sender not in self.dismissed:
                self.dismissed.add(sender)
                ctx.send(sender, Leave())
""",
    ),
)
