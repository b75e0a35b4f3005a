"""A copy of an older deposit is answered with the last reply. Breaks 'Copies of older ones end with an error'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/a_lock_for_each_client.py",
    (
        """\
            elif request.number < session.number:
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "this deposit is out of date")
""",
        "",
    ),
)
