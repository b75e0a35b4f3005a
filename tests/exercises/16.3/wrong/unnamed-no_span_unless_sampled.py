"""The packer skips its span if the trace is not sampled, so the trace ends there.

This answer is model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/nested_carrier.py",
    (
        "from opentelemetry import propagate",
        "from opentelemetry import propagate, trace",
    ),
    (
        """\
    parent = propagate.extract(properties.headers or {})
""",
        """\
    parent = propagate.extract(properties.headers or {})
    ids = trace.get_current_span(parent).get_span_context()
    if ids.is_valid and not ids.trace_flags.sampled:
        pack(json.loads(body)["order"])
        return
""",
    ),
)
