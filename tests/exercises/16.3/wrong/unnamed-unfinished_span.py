"""The packer starts an inner span and never ends it.

This answer is model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/nested_carrier.py",
    (
        """\
    with tracer.start_as_current_span("process", context=parent, kind=SpanKind.CONSUMER):
""",
        """\
    with tracer.start_as_current_span("process", context=parent, kind=SpanKind.CONSUMER):
        tracer.start_span("decode")
""",
    ),
)
