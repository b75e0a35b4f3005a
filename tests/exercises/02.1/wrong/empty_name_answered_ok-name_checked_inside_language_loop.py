"""The name is checked in the loop, so an empty name without languages ends with OK. Breaks 'An empty name ends a
call with INVALID_ARGUMENT'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        """\
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
        for language in request.languages:
""",
        """\
        for language in request.languages:
            if not request.name:
                context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
""",
    ),
)
