"""The API service stores the context only if its span is being recorded.

This answer is model-written from the notebook alone.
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
    propagate.inject(carrier)
""",
        """\
    if trace.get_current_span().is_recording():
        propagate.inject(carrier)
""",
    ),
)
