"""The packer marks the context of every message as sampled.

This answer is model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/nested_carrier.py",
    (
        """\
    parent = propagate.extract(properties.headers or {})
""",
        """\
    headers = dict(properties.headers or {})
    if "traceparent" in headers:
        headers["traceparent"] = headers["traceparent"][:-2] + "01"
    parent = propagate.extract(headers)
""",
    ),
)
