"""Takes a call whose status nobody set for a success, also after an exception."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    ("            code = grpc.StatusCode.UNKNOWN\n", ""),
    (
        """\
                code = grpc.StatusCode.OK
            finally:
                code = context.code() or code
""",
        """\
            finally:
                code = context.code() or grpc.StatusCode.OK
""",
    ),
)
