"""The first lost connection ends it, with what is known."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    (
        """\
import time

""",
        "",
    ),
    ("time.sleep(0.2)", "break"),
)
