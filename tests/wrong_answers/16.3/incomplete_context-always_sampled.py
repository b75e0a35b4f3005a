"""Mark every message as sampled."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/16.3/1.py",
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
