"""Waits for the server to be back, but counts the lost job as a failure: a text is given up a try too early."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        """\
                time.sleep(0.2)
""",
        """\
                failures += 1
                time.sleep(4)
""",
    ),
)
