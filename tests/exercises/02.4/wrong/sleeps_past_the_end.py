"""Waits as long as it has drawn, whatever time is left."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/sliced_sleep.py",
    (
        """\
            wait = min(self.random() * longest, left())
            while wait > 0:
                self.sleep(min(wait, 0.1))
                wait -= 0.1
                left()
""",
        """\
            self.sleep(self.random() * longest)
""",
    ),
)
