"""Attach the message's context, and never detach it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        "from opentelemetry import propagate",
        "from opentelemetry import context, propagate",
    ),
    (
        """\
    parent = propagate.extract(properties.headers or {})
    with tracer.start_as_current_span("process pack", context=parent, kind=SpanKind.CONSUMER):
""",
        """\
    context.attach(propagate.extract(properties.headers or {}))
    with tracer.start_as_current_span("process pack", kind=SpanKind.CONSUMER):
""",
    ),
)
