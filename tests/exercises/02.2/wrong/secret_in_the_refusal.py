"""Tells the caller which token was expected."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        'context.abort(grpc.StatusCode.UNAUTHENTICATED, "show your token")',
        'context.abort(grpc.StatusCode.UNAUTHENTICATED, f"expected Bearer {self.token}, got {shown!r}")',
    ),
)
