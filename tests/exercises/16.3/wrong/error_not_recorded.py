"""End the span by hand, without setting its status."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        "from opentelemetry import propagate",
        "from opentelemetry import context, propagate, trace",
    ),
    (
        """\
    with tracer.start_as_current_span("process pack", context=parent, kind=SpanKind.CONSUMER):
        pack(json.loads(body)["order"])
""",
        """\
    span = tracer.start_span("process pack", context=parent, kind=SpanKind.CONSUMER)
    token = context.attach(trace.set_span_in_context(span))
    try:
        pack(json.loads(body)["order"])
    finally:
        context.detach(token)
        span.end()
""",
    ),
)
