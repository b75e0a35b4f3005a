"""Logs the metadata of each call, to help with finding errors."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        'self.log(f"{call.method} {code.name}")',
        'self.log(f"{call.method} {code.name} {dict(call.invocation_metadata)}")',
    ),
)
