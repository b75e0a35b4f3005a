"""Counts a server that has gone as a try: texts are given up that have not failed three times."""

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
                time.sleep(3)
""",
    ),
)
