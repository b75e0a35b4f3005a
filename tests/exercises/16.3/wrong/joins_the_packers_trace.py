"""Without headers, the CONSUMER span is a child of whichever span is current.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/nested_carrier.py",
    (
        "parent = propagate.extract(properties.headers or {})",
        "parent = propagate.extract(properties.headers) if properties.headers else None",
    ),
)
