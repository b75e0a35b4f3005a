"""Begins with a wait of up to 0.1 s."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/sliced_sleep.py",
    ("longest = 0.05", "longest = 0.1"),
    (
        """\
            wait = min(self.random() * longest, left())
            while wait > 0:
                self.sleep(min(wait, 0.1))
                wait -= 0.1
                left()
""",
        """\
            self.sleep(min(self.random() * longest, left()))
""",
    ),
)
