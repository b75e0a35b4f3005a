"""Copy the stored carrier into the headers."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/16.3/1.py",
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
