"""Stops counting at the first entry of an earlier term: behind such an entry nothing is ever committed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        """\
                self.commit_index = count
""",
        """\
                self.commit_index = count
            else:
                break
""",
    ),
)
