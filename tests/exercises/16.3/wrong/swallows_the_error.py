"""Record the exception from pack instead of raising it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        """\
    with tracer.start_as_current_span("process pack", context=parent, kind=SpanKind.CONSUMER):
        pack(json.loads(body)["order"])
""",
        """\
    with tracer.start_as_current_span("process pack", context=parent, kind=SpanKind.CONSUMER) as span:
        try:
            pack(json.loads(body)["order"])
        except Exception as error:
            span.record_exception(error)
""",
    ),
)
