"""Tries again at two codes, and takes all others for a refusal."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/2.py",
    (
        "if error.code() == grpc.StatusCode.INVALID_ARGUMENT:",
        "if error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):",
    ),
)
