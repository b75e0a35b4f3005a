"""Installs a late snapshot too: the store goes back, and acknowledged entries can get lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/10.4/one_save.py",
    (
        """\
        if count <= self.last_applied:
            return
""",
        "",
    ),
)
