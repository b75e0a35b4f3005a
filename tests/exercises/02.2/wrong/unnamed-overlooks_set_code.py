"""Asks for the context's code only after an exception."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/2.py",
    (
        "return context.code() or otherwise",
        "return otherwise if otherwise is grpc.StatusCode.OK else context.code() or otherwise",
    ),
)
