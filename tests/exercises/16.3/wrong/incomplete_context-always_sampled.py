"""Mark every message as sampled."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        """\
        propagate.inject(headers)
""",
        """\
        propagate.inject(headers)
        headers["traceparent"] = headers["traceparent"][:-2] + "01"
""",
    ),
)
