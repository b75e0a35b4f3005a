"""Break requirement 5: a promoted backup acknowledges its view before the new backup has the
state.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        """\
        if message.number > self.view.number:
""",
        """\
        if message.number > self.view.number:
            if self.view.backup == message.primary == ctx.me:
                self.acked = message.number
""",
    ),
)
