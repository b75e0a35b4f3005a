"""Blames the request for everything, whatever went wrong."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/base/1.py",
    (
        'context.abort(grpc.StatusCode.NOT_FOUND, f"no language {language!r}")',
        'context.abort(grpc.StatusCode.INVALID_ARGUMENT, f"no language {language!r}")',
    ),
)
