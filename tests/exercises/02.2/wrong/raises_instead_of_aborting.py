"""Refuses with a Python exception."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        'context.abort(grpc.StatusCode.UNAUTHENTICATED, "show your token")',
        'raise PermissionError("show your token")',
    ),
)
