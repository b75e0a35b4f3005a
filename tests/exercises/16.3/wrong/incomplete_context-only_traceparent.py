"""The record holds only the traceparent header.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/nested_carrier.py",
    (
        'return {"order": order, "trace": carrier}',
        'return {"order": order, "trace": {"traceparent": carrier["traceparent"]}}',
    ),
)
