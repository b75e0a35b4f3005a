"""Sets the code, and forgets to leave."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/base/1.py",
    (
        """\
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
""",
        """\
            context.set_code(grpc.StatusCode.INVALID_ARGUMENT)
            context.set_details("a name is needed")
""",
    ),
    (
        """\
                context.abort(grpc.StatusCode.NOT_FOUND, f"no language {language!r}")
""",
        """\
                context.set_code(grpc.StatusCode.NOT_FOUND)
                context.set_details(f"no language {language!r}")
""",
    ),
)
