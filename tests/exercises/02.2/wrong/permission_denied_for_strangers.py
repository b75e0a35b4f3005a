"""Refuses strangers with the code for known callers who may not."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        'context.abort(grpc.StatusCode.UNAUTHENTICATED, "show your token")',
        'context.abort(grpc.StatusCode.PERMISSION_DENIED, "show your token")',
    ),
)
