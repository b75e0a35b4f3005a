"""The outbox record contains the order as bytes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/production/unnamed-numeric_header.py",
    (
        'return {"order": order, "trace_context": carrier}',
        'return {"order": order.encode(), "trace_context": carrier}',
    ),
)
