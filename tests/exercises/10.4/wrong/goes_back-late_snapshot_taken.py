"""Installs a late snapshot too: the store goes back, and acknowledged entries can get lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    (
        """\
        if count <= self.last_applied:
            return
""",
        "",
    ),
)
