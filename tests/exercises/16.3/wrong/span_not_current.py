"""Start the packer's span without making it current."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        'with tracer.start_as_current_span("process pack", context=parent, kind=SpanKind.CONSUMER):',
        'with tracer.start_span("process pack", context=parent, kind=SpanKind.CONSUMER):',
    ),
)
