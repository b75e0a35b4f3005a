"""Extract the stored context, but never use it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        """\
    parent = propagate.extract(record["trace_context"])
    with tracer.start_as_current_span("send pack", context=parent, kind=SpanKind.PRODUCER):
""",
        """\
    propagate.extract(record["trace_context"])
    with tracer.start_as_current_span("send pack", kind=SpanKind.PRODUCER):
""",
    ),
)
