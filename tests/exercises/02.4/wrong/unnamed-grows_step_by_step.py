"""Lets the waits grow by the same time each."""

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
            longest *= 2
""",
        """\
            self.sleep(min(self.random() * longest, left()))
            longest += 0.05
""",
    ),
)
