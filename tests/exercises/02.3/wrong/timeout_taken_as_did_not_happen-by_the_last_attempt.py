"""Lets the last attempt decide, although an earlier one may have been carried out."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/2.py",
    (
        """\
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None
""",
        """\
                last = error.code()
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None
        if last == grpc.StatusCode.UNAVAILABLE:
            return "refused", None
""",
    ),
)
