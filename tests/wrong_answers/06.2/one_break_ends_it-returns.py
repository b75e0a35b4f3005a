"""The first lost connection ends it, with what is known."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.2/one_by_one.py",
    (
        """\
import time

""",
        "",
    ),
    ("time.sleep(0.2)", "break"),
)
