"""Proposes its own value whatever the promises tell, so two values are chosen."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        """\
                _, value = max(self.promises.values(), key=lambda accepted: accepted[0])
                self.everybody(Accept(self.ballot, self.wish if value is None else value), ctx)
""",
        """\
                self.everybody(Accept(self.ballot, self.wish), ctx)
""",
    ),
)
