"""Greets whatever comes: a name that nobody set is greeted too."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/02.1/1.py",
    (
        """\
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
""",
        "",
    ),
)
