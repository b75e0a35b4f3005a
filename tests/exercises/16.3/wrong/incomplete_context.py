"""Store only the traceparent header."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        'return {"order": order, "trace_context": carrier}',
        'return {"order": order, "trace_context": {"traceparent": carrier["traceparent"]}}',
    ),
)
