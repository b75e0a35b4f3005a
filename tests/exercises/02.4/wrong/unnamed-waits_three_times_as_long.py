"""Each wait may be three times as long as the one before it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/names_its_argument.py",
    (
        """\
            self.sleep(seconds=wait)
            longest *= 2
""",
        """\
            self.sleep(wait)
            longest *= 3
""",
    ),
)
