"""A method that returns is always recorded as OK, even if it called set_code. Breaks 'the StatusCode that its
caller gets'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/one_context_manager.py",
    (
        """\
            code = grpc.StatusCode.UNKNOWN
            raise
        finally:
            code = context.code() or code
""",
        """\
            code = context.code() or grpc.StatusCode.UNKNOWN
            raise
        finally:
""",
    ),
)
