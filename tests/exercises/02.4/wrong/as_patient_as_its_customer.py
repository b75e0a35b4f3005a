"""Hands on whatever time the customer gives."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/base/1.py",
    (
        """\
        ends = time.monotonic() + min(context.time_remaining(), 10)
""",
        """\
        left = context.time_remaining()
        ends = time.monotonic() + (10 if left > 1e6 else left)
""",
    ),
)
