"""Takes every answer of the present step, also a second one to the same task: words of a text are counted twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/1.py",
    (
        """\
        if message.id in self.open:
            del self.open[message.id]
""",
        """\
        if message.id in self.given and not self.finished:
            self.open.pop(message.id, None)
""",
    ),
)
