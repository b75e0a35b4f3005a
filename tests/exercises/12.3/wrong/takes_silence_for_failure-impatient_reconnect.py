"""Asks a dead server only five times within half a second, then gives the text up without its three tries."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        """\
        failures = 0
        while failures < 3:""",
        """\
        failures = outages = 0
        while failures < 3 and outages < 5:""",
    ),
    (
        "                time.sleep(0.2)",
        """\
                outages += 1
                time.sleep(0.1)""",
    ),
)
