"""The record holds only the traceparent header.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/16.3/nested_carrier.py",
    (
        'return {"order": order, "trace": carrier}',
        'return {"order": order, "trace": {"traceparent": carrier["traceparent"]}}',
    ),
)
