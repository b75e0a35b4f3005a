"""The text of a refusal says what was expected. Breaks 'neither log nor caller is shown the token'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/four_branches_try_finally.py",
    (
        'context.abort(grpc.StatusCode.UNAUTHENTICATED, "who are you?")',
        'context.abort(grpc.StatusCode.UNAUTHENTICATED, f"expected Bearer {self.token}")',
    ),
)
