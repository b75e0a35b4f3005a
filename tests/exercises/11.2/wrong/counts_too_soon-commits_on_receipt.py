"""Shows a new leader's log as soon as it has it, before a majority does; a read shows changes that vanish."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        """\
                self.log = list(message.log)
""",
        """\
                self.log = list(message.log)
                self.commit = len(self.log)
""",
    ),
)
