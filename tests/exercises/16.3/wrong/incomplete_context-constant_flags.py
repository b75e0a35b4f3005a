"""The relay always sets the sampled flag.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/ids_by_hand.py",
    (
        'headers = {"traceparent": f"00-{ids.trace_id:032x}-{ids.span_id:016x}-{flags:02x}"}',
        'headers = {"traceparent": f"00-{ids.trace_id:032x}-{ids.span_id:016x}-01"}',
    ),
)
