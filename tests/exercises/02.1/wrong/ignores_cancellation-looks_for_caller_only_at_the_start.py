"""It asks is_active once for a request, not before each language. Breaks 'Stop working when the caller has
gone'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        """\
        for language in request.languages:
            if not context.is_active():
                context.abort(grpc.StatusCode.CANCELLED, "the caller has gone")
""",
        """\
        if not context.is_active():
            context.abort(grpc.StatusCode.CANCELLED, "the caller has gone")
        for language in request.languages:
""",
    ),
)
