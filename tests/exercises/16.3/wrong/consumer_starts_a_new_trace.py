"""Ignore the headers in the packer."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        """\
    parent = propagate.extract(properties.headers or {})
    with tracer.start_as_current_span("process pack", context=parent, kind=SpanKind.CONSUMER):
""",
        """\
    with tracer.start_as_current_span("process pack", kind=SpanKind.CONSUMER):
""",
    ),
)
