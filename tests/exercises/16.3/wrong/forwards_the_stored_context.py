"""Copy the stored carrier into the headers."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        """\
        headers = {}
        propagate.inject(headers)
""",
        """\
        headers = record["trace_context"]
""",
    ),
)
