"""The message carries the payment's context instead of the PRODUCER span's.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/nested_carrier.py",
    (
        """\
        headers = {}
        propagate.inject(headers)
""",
        """\
        headers = record["trace"]
""",
    ),
)
